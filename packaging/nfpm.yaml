# The deb, rpm and apk packages. `make dist` sets the variables.
name: andon
arch: ${ARCH}
version: ${VERSION}
version_schema: none
section: net
umask: 0o022
maintainer: The Andon authors
description: |
  Gateway and control plane that restrict or stop deployed AI models.
  Andon lets you stop, block, rate limit or reroute models on every gateway at
  once. It keeps a signed audit log and restores access in stages.
license: Apache-2.0

contents:
  - {src: "${PROGRAMS}/andon", dst: /usr/bin/andon, expand: true, file_info: {mode: 0755}}
  - {src: "${PROGRAMS}/andon-verify", dst: /usr/bin/andon-verify, expand: true, file_info: {mode: 0755}}
  - {src: "${MANUAL}/man/man1/*", dst: /usr/share/man/man1, expand: true, file_info: {mode: 0644}}
  - {src: "${MANUAL}/bash-completion/completions/andon", dst: /usr/share/bash-completion/completions/andon, expand: true, file_info: {mode: 0644}}
  - {src: "${MANUAL}/zsh/site-functions/_andon", dst: /usr/share/zsh/vendor-completions/_andon, expand: true, packager: deb, file_info: {mode: 0644}}
  - {src: "${MANUAL}/zsh/site-functions/_andon", dst: /usr/share/zsh/site-functions/_andon, expand: true, packager: rpm, file_info: {mode: 0644}}
  - {src: "${MANUAL}/zsh/site-functions/_andon", dst: /usr/share/zsh/site-functions/_andon, expand: true, packager: apk, file_info: {mode: 0644}}
  - {src: "${MANUAL}/fish/vendor_completions.d/andon.fish", dst: /usr/share/fish/vendor_completions.d/andon.fish, expand: true, file_info: {mode: 0644}}
  - {src: LICENSE, dst: /usr/share/doc/andon/copyright, file_info: {mode: 0644}}
  - {src: README.md, dst: /usr/share/doc/andon/README.md, file_info: {mode: 0644}}
  - {src: "docs/**", dst: /usr/share/doc/andon/docs, file_info: {mode: 0644}} # a tree would have the times of this checkout
  - {src: andon.example.yaml, dst: /usr/share/doc/andon/andon.example.yaml, file_info: {mode: 0644}}
  - {src: internal/app/setup/litellmhook/andon_guardrail.py, dst: /usr/share/andon/litellm/andon_guardrail.py, file_info: {mode: 0644}}

  - {src: packaging/andon.service, dst: /usr/lib/systemd/system/andon.service, packager: deb, file_info: {mode: 0644}}
  - {src: packaging/andon.service, dst: /usr/lib/systemd/system/andon.service, packager: rpm, file_info: {mode: 0644}}
  - {src: packaging/andon.openrc, dst: /etc/init.d/andon, packager: apk, file_info: {mode: 0755}}
  - {src: "${CONFIG}", dst: /etc/andon/andon.yaml, expand: true, type: config|noreplace, file_info: {mode: 0640, group: andon}}
  - {src: packaging/environment, dst: /etc/andon/environment, type: config|noreplace, file_info: {mode: 0600}}
  - {dst: /var/lib/andon, type: dir, file_info: {mode: 0750, owner: andon, group: andon}}

scripts:
  preinstall: packaging/preinstall.sh
  postinstall: packaging/postinstall.sh
  preremove: packaging/preremove.sh

overrides:
  deb:
    depends: [libc6, passwd]
    recommends: [ca-certificates]
  rpm:
    rpm: {buildhost: localhost} # not the name of the machine
    depends: [glibc, /usr/sbin/useradd]
    recommends: [ca-certificates]
