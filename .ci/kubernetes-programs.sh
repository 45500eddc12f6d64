#!/usr/bin/env bash
# Fills bin/_kubernetes with the programs of the test cluster, and with its images. Nothing is installed on the machine, and no
# registry is asked: mariadb:10.11 and mysql:8.4 are stand-ins for the vendors' images, with Debian's and conda-forge's servers.
# Does nothing, quickly and without a network, when all is up to date.
set -euo pipefail
cd "$(dirname "$0")/.."
umask 022

readonly TO=$PWD/bin/_kubernetes
readonly WORK=$TO/work BASE=(base-files bash coreutils dash findutils grep hostname libc-bin libgcc-s1 mawk sed tzdata)

programs() {
	micromamba create --quiet --yes --prefix "$TO/conda" --override-channels --channel conda-forge \
		kubernetes-{server,node,client}=1.34.3 etcd=3.4.16 coredns=1.8.4
	.ci/debian-extract.sh "$TO/debian" containerd runc containernetworking-plugins catatonit \
		nftables libnftables1 libnftnl11 libjansson4 libedit2
}

# image writes the tree WORK/NAME as a Docker archive of one layer: image NAME TAG COMMAND.
image() (
	cd "$WORK"
	tar --create --file layer.tar --owner 0 --group 0 --directory "$1" .
	cat >config.json <<-END
		{"os": "linux", "architecture": "$(dpkg --print-architecture)",
		 "config": {"Env": ["PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"], "Cmd": [$3]},
		 "rootfs": {"type": "layers", "diff_ids": ["sha256:$(openssl sha256 -r layer.tar | cut -d' ' -f1)"]}}
	END
	echo "[{\"Config\": \"config.json\", \"RepoTags\": [\"$1:$2\"], \"Layers\": [\"layer.tar\"]}]" >manifest.json
	tar --create --file "$TO/images/$1.tar" manifest.json config.json layer.tar
)

# system unpacks a small Debian as WORK/NAME, with the account and the directories of a server: system NAME PACKAGE ….
system() (
	.ci/debian-unpack.sh "$WORK/$1" bookworm "${BASE[@]}" "${@:2}"
	cd "$WORK/$1"
	rm -rf unpacked usr/share/{doc,info,locale,man,perl} usr/lib/*/{gconv,perl}
	mkdir -p run/mysqld var/lib/mysql etc/mysql usr/local
	ln -s mawk usr/bin/awk
	rm -rf var/run && ln -s /run var/run
	printf '%s\n' root:x:0:0::/root:/bin/bash mysql:x:999:999::/var/lib/mysql:/bin/sh >etc/passwd
	printf '%s\n' root:x:0: mysql:x:999: >etc/group
	printf '%s\n' '[client]' socket=/run/mysqld/mysqld.sock '[mysqld]' socket=/run/mysqld/mysqld.sock \
		pid-file=/run/mysqld/mysqld.pid datadir=/var/lib/mysql skip-name-resolve >etc/mysql/my.cnf
)

images() {
	mkdir -p "$WORK/pause" "$TO/images"
	cp -L "$TO/debian/usr/bin/catatonit" "$WORK/pause"
	image pause lab '"/catatonit", "-P"'

	system mariadb mariadb-{server-core,client-core,backup} mariadb-{server,client}:alone
	image mariadb 10.11 '"mariadbd"'

	ZERO_MYSQL_DIR= .ci/servers.sh
	system mysql # the vendor's image has no mysqlbinlog, so this one has none either
	(cd bin/mysql && cp -a --parents bin/mysql{,d,admin,dump,_tzinfo_to_sql} lib/*.so* lib/plugin share/mysql "$WORK/mysql/usr/local")
	image mysql 8.4 '"mysqld"'
	rm -rf "$WORK"
}

version=$(sha256sum <.ci/kubernetes-programs.sh)
[ "$(cat "$TO/complete" 2>/dev/null)" != "$version" ] || exit 0
if ! command -v micromamba >/dev/null; then
	echo "kubernetes: its programs come from conda-forge, and micromamba is not on the PATH" >&2
	exit 1
fi
rm -rf "$TO"
programs
images
echo "$version" >"$TO/complete"
