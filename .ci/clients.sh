#!/usr/bin/env bash
# Gets the clients of jepsen/mirror that Debian 12 has no package of, into bin/clients; nothing is installed on the machine. Does nothing,
# quickly and without a network, when all is there.
#
#	.ci/clients.sh         what `make test-more` plays with: MariaDB's and MySQL's connectors for Node.js
#	.ci/clients.sh all     what only `make soak` plays with, too: ORMs, Oracle's Connector/Python, clients and servers of MariaDB 11.8 and MySQL 9
set -euo pipefail
cd "$(dirname "$0")/.."

readonly CACHE=$PWD/bin/clients
say() { printf 'clients: %s\n' "$*"; }

# packages installs what a lockfile names: packages DIRECTORY, below jepsen/mirror/clients.
packages() {
	local from=jepsen/mirror/clients/$1 to=$CACHE/$1
	if cmp -s "$from/package-lock.json" "$to/installed.json"; then
		return
	fi
	say "installing the npm packages of $from"
	mkdir -p "$to"
	cp "$from/package.json" "$from/package-lock.json" "$to/"
	(cd "$to" && npm ci --prefer-offline --no-audit --no-fund --ignore-scripts)
	cp "$from/package-lock.json" "$to/installed.json"
}

# settings prints apt's for a suite that is not the machine's: with lists, archives and a state of its own.
settings() {
	cat <<-END
		Dir::State "$1/state";
		Dir::State::status "$1/status";
		Dir::Cache "$1/cache";
		Dir::Etc::SourceList "$1/sources.list";
		Dir::Etc::SourceParts "-";
		Acquire::Languages "none";
		APT::Sandbox::User "root";
	END
}

# debian unpacks packages of another suite, with their dependencies: debian SUITE PACKAGE ….
debian() {
	local suite=$1 wanted=${*:2} to=$CACHE/$1 apt=$CACHE/apt deb mirror
	if [ "$(cat "$to/unpacked" 2>/dev/null)" = "$wanted" ]; then
		return
	fi
	say "unpacking Debian $suite's $wanted"
	mirror=$(.ci/debian-mirror.sh)
	rm -rf "$apt" # what a run that failed has left
	mkdir -p "$apt/state/lists/partial" "$apt/cache/archives/partial" "$to"
	touch "$apt/status"
	echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror $suite main" >"$apt/sources.list"
	settings "$apt" >"$apt/apt.conf"
	export APT_CONFIG=$apt/apt.conf
	apt-get --quiet update
	apt-get --quiet --yes --no-install-recommends --download-only install "${@:2}"
	unset APT_CONFIG
	for deb in "$apt"/cache/archives/*.deb; do dpkg -x "$deb" "$to"; done
	rm -rf "$apt"
	echo "$wanted" >"$to/unpacked"
}

packages node
if [ "${1:-}" = all ]; then
	packages orm
	debian trixie mariadb-client-core mariadb-server-core
	debian sid python3-mysql.connector mysql-client-core mysql-server-core
fi
