#!/usr/bin/env bash
# Runs what the two tiers leave out: new seeds, matrices, the model, and other server versions.
#
#	.ci/soak.sh DURATION [PART …]
#
# A round runs each part once, and goes on after a failed one. Rounds begin until DURATION (90s, 30m or 8h) is over, or a
# round has failed. Each part's output is in bin/soak, and a failed test keeps its directory.
set -uo pipefail
cd "$(dirname "$0")/.." || exit 1

if ! [[ ${1:-} =~ ^([1-9][0-9]*)([smh]?)$ ]]; then
	echo "usage: .ci/soak.sh DURATION [PART …], with a DURATION such as 90s, 30m or 8h" >&2
	exit 64
fi
case ${BASH_REMATCH[2]} in
h) limit=$((BASH_REMATCH[1] * 3600)) ;;
m) limit=$((BASH_REMATCH[1] * 60)) ;;
*) limit=${BASH_REMATCH[1]} ;;
esac
shift
[ $# -gt 0 ] || set -- model unit stall sim demo demo-control kills kills-mysql availability go-install lintian dist-check cross fuzz $(ls jepsen/suites) debian-13 mirror-settings feeds applications orms orms-mysql mysql-test mysql-test-replay sequences comparisons jepsen major-upgrades compose kubernetes kubernetes-mysql \
	mysql-{8.4,8.0,9}:{packages,fleets,long,clients,healthy,partitions,endings,matrix-{1..6}} mariadb-11.8:{packages,fleets,healthy,partitions,matrix-{1..6}}

export CI=true ZERO_BIN="$PWD/bin" ZERO_PEERS="$PWD/bin/peers" ZERO_KEEP_FAILED=1 ZERO_SEED=${ZERO_SEED:-random}
churn=$((limit / 16 < 1800 ? limit / 16 + 20 : 1800)) # the search for leaks in relays gets 30 minutes of an 8-hour soak

# on runs one share of the tests on a server that .ci/servers.sh gets: on SERVER SHARE.
on() (
	.ci/servers.sh "$1" && make package released control-build backup-peers clients FULL=1 || exit
	flavor=${1%-*}
	if [ "$flavor" = mariadb ]; then PATH=$PWD/bin/servers/$1/bin:$PATH; else export ZERO_MYSQL_DIR=$PWD/bin/servers/$1; fi
	share "$flavor" "$2"
)

# share runs one share on the server that the environment names: share FLAVOR SHARE.
share() {
	case $1:$2 in
	mariadb:tests) shares mariadb packages fleets ;;
	mysql:tests) shares mysql packages fleets long clients ;;
	mariadb:chaos) shares mariadb partitions matrix-{1..6} ;;
	mysql:chaos) shares mysql partitions endings matrix-{1..6} ;;
	mariadb:packages) go test -count=1 -p 1 -timeout 1h -skip ^TestMySQL ./agent/... ./proxy/... ;;
	mariadb:fleets) make -k e2e bank rebuilds backups ;;
	mysql:packages) make mysql-unit ;;
	mysql:fleets) make mysql-fleets ;;
	mysql:long) make tools wordpress released-packages && go test -count=1 -p 1 -timeout 2h -run ^TestMySQL ./proxy/mysql ./agent/mysql/internal/mysql8 ./jepsen/suites/{distance,e2e,hosts,rebuilds,backups,sites} -long ;;
	mysql:clients) .ci/deps.sh --soak && ZERO_FLAVOR=mysql ZERO_MIRROR=all go test -count=1 -timeout 30m ./proxy/mysql ./jepsen/suites/mirror ;;
	*:healthy) ZERO_FLAVOR=$1 make -k demo healthy ONCE=1 ONLY=. LONG=1 ;;
	*:partitions) ZERO_FLAVOR=$1 make jepsen ONLY=G9 ;;
	mysql:endings) make jepsen ONLY=G19 FULL=1 ;;
	*:matrix-[1-6]) ZERO_FLAVOR=$1 make jepsen ONLY=G8 FULL=1 ARGS="-part ${2#*-}/6" ;;
	*) echo "soak: $1 has no share $2: name tests, packages, fleets, healthy, chaos, partitions or matrix-1 to matrix-6, or on MySQL also long, clients or endings" >&2 && false ;;
	esac
}

# shares runs several, and goes on after a failed one: shares FLAVOR SHARE ….
shares() {
	local each status=0
	for each in "${@:2}"; do share "$1" "$each" || status=1; done
	return $status
}

# major_upgrades takes a group of each flavour to the next major version, under load.
major_upgrades() {
	local server all=$PWD/bin/servers
	for server in mariadb-11.8 mysql-8.0 mysql-8.4; do .ci/servers.sh $server || return; done
	go test -count=1 -run ^TestMixedVersions ./agent/internal/compare -newer "$all/mariadb-11.8" &&
		ZERO_MYSQL_DIR=$all/mysql-8.0 go test -count=1 -run ^TestMySQLMixedVersions ./agent/internal/compare -newer "$all/mysql-8.4" &&
		go test -count=1 -v -run ^TestMajorUpgrade ./jepsen/suites/e2e -upgrade-to "$all/mariadb-11.8" &&
		ZERO_MYSQL_DIR=$all/mysql-8.0 go test -count=1 -v -run ^TestMySQLMajorUpgrade ./jepsen/suites/e2e -upgrade-to "$all/mysql-8.4"
}

# part runs one part. Most are targets of the Makefile.
part() {
	case $1 in
	*:*) on "${1%:*}" "${1#*:}" ;;
	backups | console | distance | e2e | hosts | rebuilds | sites | zabbix | mysql-test) make "$1" LONG=1 ;;
	debian-13) make package mysql-server host-image DEBIAN=13 && ZERO_DEBIAN=13 go test -count=1 -timeout 1h -run Readme ./jepsen/suites/hosts -long ;;
	relays) make relays LONG=1 ARGS="-churn ${churn}s" ;;
	healthy) make -k healthy-control healthy ARGS='-draw 40' ;;
	mirror) .ci/deps.sh --soak && make mirror FULL=1 ;;
	orms-mysql) make mysql-server && ZERO_FLAVOR=mysql make orms ;;
	kills-mysql) make kills FLAVOR=mysql ;;
	kubernetes-mysql) make kubernetes FLAVOR=mysql ;;
	mirror-settings) make mirror-settings RUNS=5 ;;
	major-upgrades) major_upgrades ;;
	fuzz) make fuzz FUZZTIME=5s ;;
	mysql-test-replay) make mysql-test-files && go test -count=1 -timeout 1h -run '^TestMariaDBSuite$' ./proxy/mysql -suite "$PWD/bin/mysql-test" -replay ;;
	sequences) make mysql-server && go test -count=1 -timeout 1h -run SessionSequences ./proxy/mysql -seed 0 -sequences 200 ;;
	comparisons) make mysql-server && go test -count=1 -timeout 1h ./agent/internal/compare -long ;;
	sim) ZERO_SIM_SEEDS=1000 go test -count=1 -timeout 30m ./jepsen/sim ;;
	jepsen) make jepsen && bin/zerojepsen -bin bin -soak 10m ;;
	*) make -k "$1" ONCE=1 ;;
	esac
}

mkdir -p bin/soak
for ((round = 1; round == 1 || SECONDS < limit; round++)); do
	failed=
	for name; do
		begin=$SECONDS result=ok
		part "$name" >"bin/soak/$name.log" 2>&1 || result="FAILED, see bin/soak/$name.log" failed+=" $name"
		printf 'soak: round %d  %-22s %6d s  %s\n' $round "$name" $((SECONDS - begin)) "$result"
	done
	if [ -n "$failed" ]; then
		echo "soak: FAILED in round $round:$failed" >&2
		exit 1
	fi
done
echo "soak: $((round - 1)) rounds in $SECONDS s without a failure"
