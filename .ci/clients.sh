#!/usr/bin/env bash
# Gets the clients of jepsen/suites/mirror that Debian 12 has no package of, into bin/clients; nothing is installed on the machine. Does nothing,
# quickly and without a network, when all is there.
#
#	.ci/clients.sh         what `make test-more` plays with: MariaDB's and MySQL's connectors for Node.js
#	.ci/clients.sh orm     the ORMs for Node.js, too
#	.ci/clients.sh all     what only `make soak` plays with, too: ORMs, Oracle's Connector/Python, clients and servers of MariaDB 11.8 and MySQL 9
set -euo pipefail
cd "$(dirname "$0")/.."

readonly CACHE=$PWD/bin/clients
say() { printf 'clients: %s\n' "$*"; }

# packages installs what a lockfile names: packages DIRECTORY, below jepsen/suites/mirror/clients.
packages() {
	local from=jepsen/suites/mirror/clients/$1 to=$CACHE/$1
	if cmp -s "$from/package-lock.json" "$to/installed.json"; then
		return
	fi
	if ! command -v npm >/dev/null; then
		say "Node.js 26 or newer is needed and there is no npm in PATH: see https://nodejs.org/en/download" >&2
		exit 1
	fi
	say "installing the npm packages of $from"
	mkdir -p "$to"
	cp "$from/package.json" "$from/package-lock.json" "$to/"
	(cd "$to" && npm ci --engine-strict --prefer-offline --no-audit --no-fund --ignore-scripts)
	cp "$from/package-lock.json" "$to/installed.json"
}

packages node
[ -z "${1:-}" ] || packages orm
if [ "${1:-}" = all ]; then
	.ci/debian-unpack.sh "$CACHE/trixie" trixie mariadb-client-core mariadb-server-core
	.ci/debian-unpack.sh "$CACHE/sid" sid python3-mysql.connector mysql-client-core mysql-server-core
fi
