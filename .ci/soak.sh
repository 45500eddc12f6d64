#!/usr/bin/env bash
# Runs the demo, the end-to-end tests, the manual on hosts of their own, the relays, the clones, the backups, the Zabbix tests,
# the console, the upgrade, the mirror with all clients and under five new seeds of server settings, MediaWiki and ActiveRecord through switches,
# MariaDB's mysql-test, 200 new sequences of session statements,
# a thousand simulations, forty new seeds of jepsen/suites/healthy and ten minutes of chaos again and again,
# for DURATION seconds (or 90s, 30m, 8h), until one fails. What the failed round left is kept.
# Each round ends with the other servers: MySQL 8.0, 8.4 and 9, and MariaDB 11.8.
set -uo pipefail
cd "$(dirname "$0")/.." || exit 1

duration=${1:-1h}
case $duration in
*h) limit=$((${duration%h} * 3600)) ;;
*m) limit=$((${duration%m} * 60)) ;;
*) limit=$((${duration%s})) ;;
esac
[ "$limit" -gt 0 ] || {
	echo "usage: .ci/soak.sh DURATION, as 90s, 30m or 8h" >&2
	exit 64
}
export ZERO_BIN="$PWD/bin" ZERO_PEERS="$PWD/bin/peers" ZERO_KEEP_FAILED=1
churn=$((limit / 16 < 1800 ? limit / 16 : 1800)) # the search for leaks in relays gets 30 minutes of an 8-hour soak

# fleets runs what every server must pass: the demo, the catalogue of "healthy", partitions and the matrix of switches.
fleets() {
	bin/zerodemo -bin bin -once -report demo-report.json &&
		go test -count=1 -parallel 3 -timeout 2h ./jepsen/suites/healthy -each . &&
		go test -count=1 ./jepsen/suites/healthy -run FullReplica -long &&
		bin/zerojepsen -bin bin -only G9 &&
		bin/zerojepsen -bin bin -only G8 -full
}

# on runs the tests on a server that .ci/servers.sh gets: on NAME.
on() (
	.ci/servers.sh "$1" || exit
	export CI=true
	if [[ $1 == mariadb* ]]; then
		PATH=$PWD/bin/servers/$1/bin:$PATH
		go test -count=1 -p 1 -timeout 1h -skip ^TestMySQL ./agent/... ./proxy/... ./jepsen/suites/{e2e,rebuilds,backups} && fleets
	else
		export ZERO_MYSQL_DIR=$PWD/bin/servers/$1
		go test -count=1 -p 1 -timeout 1h -run ^TestMySQL ./... &&
			go test -count=1 -p 1 -timeout 1h -run ^TestMySQL ./proxy/mysql ./agent/mysql/internal/mysql8 ./jepsen/suites/{e2e,hosts,rebuilds,backups} -long &&
			bin/zerojepsen -bin bin -only G19 -full &&
			ZERO_FLAVOR=mysql ZERO_MIRROR=all go test -count=1 -timeout 30m ./proxy/mysql ./jepsen/suites/mirror &&
			ZERO_FLAVOR=mysql fleets
	fi
)

round=0
while [ $SECONDS -lt "$limit" ]; do
	round=$((round + 1))
	printf 'soak: round %d, %d of %d s\n' $round $SECONDS "$limit"
	if ! {
		bin/zerodemo -bin bin -once -report demo-report.json &&
			go test -count=1 -shuffle=on -timeout 15m ./jepsen/suites/e2e -long &&
			go test -count=1 -timeout 30m ./jepsen/suites/hosts -long &&
			go test -count=1 -timeout 1h ./jepsen/suites/relays -long -churn "${churn}s" &&
			go test -count=1 -timeout 30m ./jepsen/suites/rebuilds -long &&
			go test -count=1 -timeout 30m ./jepsen/suites/backups -long &&
			CI=true go test -count=1 -timeout 30m ./jepsen/suites/zabbix -long &&
			CI=true go test -count=1 -timeout 15m ./jepsen/suites/console -long &&
			go test -count=1 -timeout 15m ./jepsen/suites/upgrade &&
			CI=true go test -count=1 -timeout 15m ./jepsen/suites/security &&
			CI=true ZERO_MIRROR=all go test -count=1 -timeout 15m ./jepsen/suites/mirror &&
			CI=true go test -v -count=1 -timeout 1h -run ^TestDrawnSettings$ ./jepsen/suites/mirror -draw 5 &&
			go test -v -count=1 -timeout 15m -run ^TestApplications$ ./jepsen/suites/mirror -long &&
			go test -count=1 -timeout 3h -run ^TestMariaDBSuite ./proxy/mysql -suite "$PWD/bin/mysql-test" -long &&
			CI=true go test -count=1 -timeout 1h -run SessionSequences ./proxy/mysql -seed 0 -sequences 200 &&
			ZERO_SIM_SEEDS=1000 go test -count=1 -timeout 30m ./jepsen/sim &&
			CI=true go test -count=1 -parallel 3 -timeout 1h ./jepsen/suites/healthy -draw 40 &&
			bin/zerojepsen -bin bin -soak 10m &&
			on mysql-8.4 && on mysql-8.0 && on mysql-9 && on mariadb-11.8
	}; then
		printf 'soak: FAILED in round %d after %d s\n' $round $SECONDS >&2
		exit 1
	fi
done
printf 'soak: %d rounds in %d s without a failure\n' $round $SECONDS
