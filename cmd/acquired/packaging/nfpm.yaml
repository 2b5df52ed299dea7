# The Debian package of the folder that package.sh made.
name: acquired
arch: ${ARCH}
version: ${VERSION}
maintainer: ${MAINTAINER}
section: net
priority: optional
license: Apache-2.0
description: |
  identities, access and accounts of a shared computing platform
  acquired knows who is who, who may do what, and who pays. A cluster of nodes,
  usually three, keeps one replicated log.
depends: [passwd]
scripts:
  postinstall: packaging/postinst
  preremove: packaging/prerm
contents:
  - {src: bin/acquired, dst: /usr/bin/acquired}
  - {src: packaging/acquired@.service, dst: /usr/lib/systemd/system/acquired@.service}
  - {src: packaging/acquired-slurm.service, dst: /usr/lib/systemd/system/acquired-slurm.service}
  - {src: man/acquired.1.gz, dst: /usr/share/man/man1/acquired.1.gz}
  - {src: completions/acquired.bash, dst: /usr/share/bash-completion/completions/acquired}
  - {src: completions/acquired.fish, dst: /usr/share/fish/vendor_completions.d/acquired.fish}
  - {src: completions/_acquired, dst: /usr/share/zsh/vendor-completions/_acquired}
  - {src: LICENSE, dst: /usr/share/doc/acquired/copyright}
  - {src: README.md, dst: /usr/share/doc/acquired/README.md}
  - {src: packaging/monitoring, dst: /usr/share/doc/acquired/monitoring, type: tree}
  - {src: docs, dst: /usr/share/doc/acquired/docs, type: tree}
  - {src: proto, dst: /usr/share/doc/acquired/proto, type: tree}
  - {src: client, dst: /usr/share/doc/acquired/client, type: tree}
  - {dst: /var/lib/acquired, type: dir}
