#!/usr/bin/env bash
# Gets a database server that Debian 12 has no package of, and prints its version. Nothing is installed on the machine. A server's
# directory has its programs in bin. Does nothing else, quickly and without a network, when the server is there.
#
#	.ci/servers.sh         the MySQL of the tests: that of ZERO_MYSQL_DIR, or else one in bin/mysql
#	.ci/servers.sh NAME    one that `make soak` runs, in bin/servers/NAME: mysql-8.0, mysql-8.4, mysql-9 or mariadb-11.8
#
# bin/mysql gets conda-forge's MySQL 8.4 if micromamba is on the PATH, and otherwise Debian unstable's, whose version moves.
set -euo pipefail
cd "$(dirname "$0")/.."

die() {
	printf 'servers: %s\n' "$*" >&2
	exit 1
}

# conda installs a MySQL of conda-forge: conda DIRECTORY VERSION.
conda() {
	command -v micromamba >/dev/null || die "MySQL $2 comes from conda-forge, and micromamba is not on the PATH"
	micromamba create --quiet --yes --prefix "$1" --override-channels --channel conda-forge "mysql-server=$2" "mysql-client=$2"
}

# debian unpacks a server of another suite: debian DIRECTORY SUITE PACKAGE …. Its programs need the suite's loader and libraries.
# patchelf writes their paths into the server and its binlog reader, because an agent finds those through /proc/PID/exe and @@basedir.
debian() {
	local to=$1 root=$1/unpacked program name lib loader own
	.ci/debian-unpack.sh "$root" "${@:2}" patchelf
	lib=$root/usr/lib/$(uname -m)-linux-gnu
	loader=("$lib"/ld-linux-*.so.? --library-path "$lib")
	mkdir -p "$to/bin"
	for program in "$root"/usr/{sbin,bin}/{mysql*,maria*,mbstream,my_print_defaults,resolveip}; do
		[ -f "$program" ] && [ "$(head -c 4 "$program" | tail -c 3)" = ELF ] || continue
		name=${program##*/}
		{
			echo '#!/usr/bin/env bash'
			echo 'first=(); while [[ ${1:-} == --*defaults* ]]; do first+=("$1"); shift; done # such options must come first'
			case $name in
			mysqld) own=("--basedir=$root/usr" "--plugin-dir=$root/usr/lib/mysql/plugin" --secure-file-priv=NULL) ;;
			mariadbd) own=("--basedir=$root/usr" "--plugin-dir=$root/usr/lib/mysql/plugin" "--lc-messages-dir=$root/usr/share/mariadb") ;;
			*) own=() ;;
			esac
			[ ${#own[@]} = 0 ] || echo "[[ \${first[*]} == *--print-defaults* ]] || first+=(${own[*]@Q}) # it would print these too"
			printf 'exec '
			case $name in
			mysqld | mariadbd | mysqlbinlog | mariadb-binlog) "${loader[@]}" "$root/usr/bin/patchelf" --set-interpreter "${loader[0]}" --force-rpath --set-rpath "$lib" "$program" >&2 || die "patchelf could not change $program" ;;
			mariadb-upgrade) printf '%q ' "${loader[@]}" --argv0 "$to/bin/$name" ;; # it runs the clients that lie beside it
			*) printf '%q ' "${loader[@]}" ;;
			esac
			printf '%q "${first[@]}" "$@"\n' "$program"
		} >"$to/bin/$name"
		chmod +x "$to/bin/$name"
	done
}

# installer adds MariaDB's script that fills a data directory. The script looks for the programs below its base directory.
installer() {
	ln -sfn unpacked/usr/share "$1/share"
	ln -sfn bin "$1/sbin"
	printf '#!/bin/sh\nexec %q "$@" %q\n' "$1/unpacked/usr/bin/mariadb-install-db" "--basedir=$1" >"$1/bin/mariadb-install-db"
	chmod +x "$1/bin/mariadb-install-db"
}

# get fills a directory: get DIRECTORY NAME.
get() {
	case $2 in
	mysql-8.0) conda "$1" 8.0.33 ;;
	mysql-8.4) conda "$1" 8.4.2 ;;
	mysql-9) debian "$1" sid mysql-server-core mysql-server mysql-client-core mysql-client ;;
	mariadb-11.8) debian "$1" trixie mariadb-server mariadb-client mariadb-backup && installer "$1" ;;
	*) die "$2 is none of mysql-8.0, mysql-8.4, mysql-9 and mariadb-11.8" ;;
	esac
}

if [ $# -gt 0 ]; then
	name=$1 dir=$PWD/bin/servers/$1
elif command -v micromamba >/dev/null; then
	name=mysql-8.4 dir=$PWD/bin/mysql
else
	name=mysql-9 dir=$PWD/bin/mysql
fi
server=mysqld
[[ $name != mariadb* ]] || server=mariadbd
if [ $# -eq 0 ] && [ -n "${ZERO_MYSQL_DIR:-}" ]; then
	dir=$ZERO_MYSQL_DIR
	[ -x "$dir/bin/mysqld" ] || die "ZERO_MYSQL_DIR is $dir, which has no bin/mysqld"
elif [ ! -e "$dir/complete" ] || [ -e "$dir/loaders" ]; then
	rm -rf "$dir" # what a run that failed has left, or a server that is not patched
	get "$dir" "$name"
	touch "$dir/complete"
fi
"$dir/bin/$server" --no-defaults --version
