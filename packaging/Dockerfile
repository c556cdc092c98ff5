# An image with nothing but the static programs andon and andon-verify. After `make dist`:
#   docker build dist/image -f packaging/Dockerfile -t andon
FROM scratch
ARG TARGETARCH
COPY linux_$TARGETARCH /
USER 65532:65532
VOLUME /var/lib/andon
ENTRYPOINT ["/usr/bin/andon"]
CMD ["serve", "--config", "/etc/andon/andon.yaml"]
