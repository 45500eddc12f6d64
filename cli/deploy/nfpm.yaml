# The .deb, the .rpm and the files of the archives. .ci/package.sh fills bin/package and sets the variables. Paths start at the repository's root.
name: zero
version: ${PACKAGE_VERSION}
version_schema: none
arch: ${PACKAGE_ARCH}
section: database
maintainer: The zero authors <maintainers@zerokeeper.invalid>
homepage: https://github.com/zerokeeper/zero
license: Apache-2.0
description: |-
  control plane for MySQL proxies and database hosts
  Contains zerokeeper, zeroproxy, zeroagent and zeroctl.
  Installing the package starts no service.
overrides:
  deb:
    depends:
      - ${PACKAGE_LIBC}
      - passwd
    recommends:
      - ca-certificates
rpm:
  buildhost: zerokeeper.invalid
  requires:
    post: [/bin/sh, shadow-utils]
suggests:
  - mariadb-backup
  - keepalived
scripts:
  postinstall: cli/deploy/scripts/postinst
  preremove: cli/deploy/scripts/prerm
  postremove: cli/deploy/scripts/postrm
contents:
  - {dst: /etc/zero, type: dir}
  - {dst: /var/lib/zero, type: dir}
  - {src: "${PACKAGE_PROGRAMS}/*", expand: true, dst: /usr/bin/, file_info: {mode: 0755}}
  - {src: cli/deploy/systemd/*.service, dst: /usr/lib/systemd/system/, file_info: &text {mode: 0644}}
  - {src: cli/deploy/systemd/*.target, dst: /usr/lib/systemd/system/, file_info: *text}
  - {src: cli/deploy/systemd/*.socket, dst: /usr/lib/systemd/system/, file_info: *text}
  - {src: cli/deploy/systemd/*.timer, dst: /usr/lib/systemd/system/, file_info: *text}
  - {src: cli/deploy/systemd/no-socket-activation.conf, dst: /usr/lib/systemd/system/mariadb.socket.d/zero.conf, file_info: *text}
  - {src: cli/deploy/systemd/no-socket-activation.conf, dst: /usr/lib/systemd/system/mariadb-extra.socket.d/zero.conf, file_info: *text}
  - {src: cli/deploy/systemd/50-zero-hand-over.conf, dst: /usr/lib/systemd/system/mariadb.service.d/50-zero-hand-over.conf, file_info: *text}
  - {src: cli/deploy/systemd/50-zero-hand-over.conf, dst: /usr/lib/systemd/system/mysql.service.d/50-zero-hand-over.conf, file_info: *text}
  - {src: cli/deploy/systemd/50-zero-hand-over.conf, dst: /usr/lib/systemd/system/mysqld.service.d/50-zero-hand-over.conf, file_info: *text}
  - {src: cli/deploy/systemd/50-zero-hand-over.conf, dst: /usr/share/zero/50-zero-hand-over.conf, file_info: *text}
  - {src: cli/deploy/systemd/tmpfiles.conf, dst: /usr/lib/tmpfiles.d/zero.conf, file_info: *text}
  - {src: bin/package/bash/*, dst: /usr/share/bash-completion/completions/, file_info: *text}
  - {src: bin/package/zsh/*, dst: /usr/share/zsh/vendor-completions/, file_info: *text, packager: deb}
  - {src: bin/package/zsh/*, dst: /usr/share/zsh/site-functions/, file_info: *text, packager: rpm}
  - {src: bin/package/fish/*, dst: /usr/share/fish/vendor_completions.d/, file_info: *text}
  - {src: bin/package/examples/*, dst: /usr/share/zero/examples/, file_info: *text}
  - {src: transport/conf/testdata/example.yaml, dst: /usr/share/zero/examples/cluster.yaml, file_info: *text}
  - {src: cli/deploy/systemd/*-zero.conf, dst: /usr/share/zero/, file_info: *text}
  - {src: cli/deploy/prometheus/*, dst: /usr/share/zero/prometheus/, file_info: *text}
  - {src: cli/deploy/grafana/*, dst: /usr/share/zero/grafana/, file_info: *text}
  - {src: cli/deploy/zabbix/*, dst: /usr/share/zero/zabbix/, file_info: *text}
  - {src: cli/deploy/undo-delete.sql, dst: /usr/share/zero/undo-delete.sql, file_info: *text}
  - {src: bin/package/_manual, dst: /usr/share/doc/zero, type: tree}
  - {src: bin/package/man/*, dst: /usr/share/man/man1/, file_info: *text}
  - {src: bin/package/doc/*, dst: /usr/share/doc/zero/, file_info: *text}
  - {src: cli/deploy/copyright, dst: /usr/share/doc/zero/copyright, file_info: *text}
  - {src: LICENSE, dst: /usr/share/licenses/zero/LICENSE, type: license, file_info: *text, packager: rpm}
  # rpm removes only the directories that a package lists. It shares the units' with the servers' packages, so those are not listed.
  - {dst: /usr/share/licenses/zero, type: dir, packager: rpm}
  - {dst: /usr/share/zero, type: dir, packager: rpm}
  - {dst: /usr/share/zero/examples, type: dir, packager: rpm}
  - {dst: /usr/share/zero/grafana, type: dir, packager: rpm}
  - {dst: /usr/share/zero/prometheus, type: dir, packager: rpm}
  - {dst: /usr/share/zero/zabbix, type: dir, packager: rpm}

deb:
  compression: gzip:6 # level 9 takes many times as long
