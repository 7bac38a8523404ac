# dist.sh sets VERSION, ARCH and STAGE.
name: surehook
version: ${VERSION}
arch: ${ARCH}
section: net
maintainer: The Surehook authors
description: Webhook sender with signing, retries and durable storage
license: Apache-2.0
umask: 0o022
overrides:
  deb:
    depends: [ca-certificates, passwd]
  rpm:
    depends: [ca-certificates, coreutils, /usr/sbin/useradd]
# /var/lib/surehook is not listed, so no package manager removes it.
contents:
  - src: ${STAGE}/surehook
    dst: /usr/bin/surehook
    expand: true
  - src: surehook.service
    dst: /usr/lib/systemd/system/surehook.service
    file_info: {mode: 0o644}
  - src: surehook.yaml
    dst: /etc/surehook/surehook.yaml
    type: config|noreplace
    file_info: {mode: 0o644}
  - src: ../../LICENSE
    dst: /usr/share/doc/surehook/copyright
    file_info: {mode: 0o644}
  - src: ../prometheus/rules.yml
    dst: /usr/share/surehook/rules.yml
    file_info: {mode: 0o644}
  - src: ${STAGE}/completions/surehook.bash
    dst: /usr/share/bash-completion/completions/surehook
    expand: true
  - src: ${STAGE}/completions/surehook.fish
    dst: /usr/share/fish/vendor_completions.d/surehook.fish
    expand: true
  - src: ${STAGE}/completions/surehook.zsh
    dst: /usr/share/zsh/vendor-completions/_surehook
    expand: true
    packager: deb
  - src: ${STAGE}/completions/surehook.zsh
    dst: /usr/share/zsh/site-functions/_surehook
    expand: true
    packager: rpm
scripts:
  postinstall: postinstall.sh
  preremove: preremove.sh
  postremove: postremove.sh
