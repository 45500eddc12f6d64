#!/usr/bin/env bash
# Runs one share of the tests on a server that .ci/servers.sh gets. The ledger has a row for each.
#
#	.ci/other-server.sh SERVER SHARE
set -euo pipefail
cd "$(dirname "$0")/.."

usage() {
	echo "usage: .ci/other-server.sh SERVER SHARE, where SHARE is packages, fleets, healthy, partitions or matrix-1 to matrix-6," \
		"or on MySQL also clients, endings, long-packages or long-SUITE" >&2
	exit 64
}
[ $# -eq 2 ] || usage
readonly server=$PWD/bin/servers/$1 flavor=${1%-*} share=$2
.ci/servers.sh "$1"
if [ "$flavor" = mariadb ]; then PATH=$server/bin:$PATH; else export ZERO_MYSQL_DIR=$server; fi

case $flavor:$share in
mariadb:packages) make go-test PACKAGES='./agent/... ./proxy/...' ARGS='-skip ^TestMySQL' ;;
mariadb:fleets) make -k e2e bank rebuilds backups ;;
mysql:packages) make mysql-unit ;;
mysql:fleets) make control-build mysql-fleets ;;
mysql:long-packages) make go-test PACKAGES='./proxy/mysql ./agent/mysql/internal/mysql8' LONG=1 TEST='TestMySQL.*' ;;
mysql:long-*) make "${share#*-}" LONG=1 TEST='TestMySQL.*' ;;
mysql:clients) ZERO_FLAVOR=mysql make deps-soak clients go-test FULL=1 PACKAGES='./proxy/mysql ./jepsen/suites/mirror' ;;
mysql:endings) make jepsen ONLY=G19 FULL=1 ;;
*:healthy) ZERO_FLAVOR=$flavor make -k demo healthy ONCE=1 ONLY=. LONG=1 ;;
*:partitions) ZERO_FLAVOR=$flavor make jepsen ONLY=G9 ;;
*:matrix-[1-6]) ZERO_FLAVOR=$flavor make jepsen ONLY=G8 FULL=1 ARGS="-part ${share#*-}/6" ;;
*) usage ;;
esac
