#!/usr/bin/env bash
# Runs one share of the tests on a server that .ci/servers.sh gets. The ledger has a row for each.
#
#	.ci/other-server.sh SERVER SHARE [PART]
set -euo pipefail
cd "$(dirname "$0")/.."

usage() {
	echo "usage: .ci/other-server.sh SERVER SHARE [PART], where SHARE is a suite, packages, demo, partitions or matrix," \
		"or on MySQL also clients, endings or long-packages, and PART is such as 2/6" >&2
	exit 64
}
[ $# -eq 2 ] || [ $# -eq 3 ] || usage
readonly server=$PWD/bin/servers/$1 flavor=${1%-*} share=$2 part=${3:-1/1}
.ci/servers.sh "$1"
if [ "$flavor" = mariadb ]; then PATH=$server/bin:$PATH; else export ZERO_MYSQL_DIR=$server; fi

case $flavor:$share in
mariadb:packages) make go-test PACKAGES='./agent/... ./proxy/...' ARGS='-skip ^TestMySQL' ;;
mysql:packages) make mysql-unit ;;
mysql:long-packages) make go-test PACKAGES='./proxy/mysql ./agent/internal/database/mysql8' LONG=1 TEST='TestMySQL.*' ;;
mysql:clients) ZERO_FLAVOR=mysql make deps-soak clients go-test FULL=1 PACKAGES='./proxy/mysql ./jepsen/suites/mirror' ;;
mysql:endings) make jepsen ONLY="G19-full-${part%/*}" ;;
*:demo) ZERO_FLAVOR=$flavor make demo ONCE=1 ;;
*:healthy) ZERO_FLAVOR=$flavor make healthy ONLY=. LONG=1 ARGS="-part $part" ;;
*:partitions) ZERO_FLAVOR=$flavor make jepsen ONLY=G9 ;;
*:matrix) ZERO_FLAVOR=$flavor make jepsen ONLY=G8 FULL=1 ARGS="-part $part" ;;
mariadb:*)
	tests=$(.ci/some-tests.sh "jepsen/suites/$share" "$part" '^(?!TestMySQL)')
	make "$share" TEST="$tests"
	;;
mysql:*)
	tests=$(.ci/some-tests.sh "jepsen/suites/$share" "$part" ^TestMySQL)
	long=0
	if grep -rq 'flag.Bool("long"' "jepsen/suites/$share"; then long=1; fi
	make "$share" TEST="$tests" LONG=$long
	;;
*) usage ;;
esac
