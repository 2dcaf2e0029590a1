# What a package contains; cmd/dist replaces @NAMES@.
name: certbook
arch: "@PROCESSOR@"
version: "@VERSION@"
mtime: "@TIME@"
section: admin
maintainer: "@MAINTAINER@"
description: |-
  Renew the certificates of kubeadm clusters
  On one master or on all of them over SSH, one master at a time, with backup,
  proof and rollback.
license: Apache-2.0
contents:
  - {src: "@PROGRAM@", dst: /usr/bin/certbook, file_info: {mode: 0755}}
  - {src: "@WORK@/man/*.1", dst: /usr/share/man/man1/}
  - {src: "@WORK@/completion.bash", dst: /usr/share/bash-completion/completions/certbook}
  - {src: "@WORK@/completion.zsh", dst: /usr/share/zsh/vendor-completions/_certbook, packager: deb}
  - {src: "@WORK@/completion.zsh", dst: /usr/share/zsh/site-functions/_certbook, packager: rpm}
  - {src: "@WORK@/completion.fish", dst: /usr/share/fish/vendor_completions.d/certbook.fish}
  - {src: "@WORK@/certbook.service", dst: /usr/lib/systemd/system/certbook.service}
  - {src: "@WORK@/certbook.timer", dst: /usr/lib/systemd/system/certbook.timer}
  - {src: "@WORK@/copyright", dst: /usr/share/doc/certbook/copyright}
  - {src: "@WORK@/licenses.txt", dst: /usr/share/doc/certbook/licenses.txt}
