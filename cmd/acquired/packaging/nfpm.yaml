# The Debian package and the RPM of the folder that package.sh made.
name: acquired
arch: ${ARCH}
version: ${VERSION}
maintainer: ${MAINTAINER}
section: net
priority: optional
license: Apache-2.0
description: |
  users, quotas, billing, jobs and storage for research computing
  acquired manages permissions, allocations and billing for research clouds and
  HPC centres. It is replicated with Raft, usually on three nodes.
# postinst runs useradd.
overrides:
  deb:
    depends: [passwd]
rpm:
  requires:
    post: [shadow-utils]
scripts:
  postinstall: packaging/postinst
  preremove: packaging/prerm
contents:
  - {src: bin/acquired, dst: /usr/bin/acquired}
  - {src: packaging/acquired@.service, dst: /usr/lib/systemd/system/acquired@.service}
  - {src: packaging/acquired-slurm.service, dst: /usr/lib/systemd/system/acquired-slurm.service}
  - {src: packaging/acquired-backup.service, dst: /usr/lib/systemd/system/acquired-backup.service}
  - {src: man/acquired.1.gz, dst: /usr/share/man/man1/acquired.1.gz}
  - {src: completions/acquired.bash, dst: /usr/share/bash-completion/completions/acquired}
  - {src: completions/acquired.fish, dst: /usr/share/fish/vendor_completions.d/acquired.fish}
  - {src: completions/_acquired, dst: /usr/share/zsh/vendor-completions/_acquired, packager: deb}
  - {src: completions/_acquired, dst: /usr/share/zsh/site-functions/_acquired, packager: rpm}
  # rpm removes only the directories that a package lists.
  - {dst: /usr/share/doc/acquired, type: dir, packager: rpm}
  - {src: LICENSE, dst: /usr/share/doc/acquired/copyright}
  - {src: CHANGELOG.md, dst: /usr/share/doc/acquired/CHANGELOG.md}
  - {src: CONTRIBUTING.md, dst: /usr/share/doc/acquired/CONTRIBUTING.md}
  - {src: SECURITY.md, dst: /usr/share/doc/acquired/SECURITY.md}
  - {src: README.md, dst: /usr/share/doc/acquired/README.md}
  - {src: packaging/monitoring, dst: /usr/share/doc/acquired/monitoring, type: tree}
  - {src: packaging/ansible, dst: /usr/share/doc/acquired/ansible, type: tree}
  - {src: docs, dst: /usr/share/doc/acquired/docs, type: tree}
  - {src: proto, dst: /usr/share/doc/acquired/proto, type: tree}
  - {src: client, dst: /usr/share/doc/acquired/client, type: tree}
  - {src: jepsen, dst: /usr/share/doc/acquired/jepsen, type: tree}
  - {src: fsm, dst: /usr/share/doc/acquired/fsm, type: tree}
  - {dst: /var/lib/acquired, type: dir}
