# An image with nothing but the static programs andon and andon-verify. After `make dist`:
#   docker build dist/image -f packaging/Dockerfile -t andon
FROM scratch
ARG TARGETARCH
COPY linux_$TARGETARCH /
# The server and the commands of docker exec read the same file, and so find the same data folder and token.
ENV ANDON_CONFIG=/etc/andon/andon.yaml
USER 65532:65532
VOLUME /var/lib/andon
ENTRYPOINT ["/usr/bin/andon"]
CMD ["serve"]
