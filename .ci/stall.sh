#!/usr/bin/env bash
# Runs the in-process tests on a machine that seems to stall: their binaries are stopped for 2.5 s of every 4 s.
# A test in simulated time cannot tell. Tests that call simnet.RealTime are left out, and are listed with what they need.
#
#	[PACKAGES='./agent ./proxy'] [RUNS=5] .ci/stall.sh [FLAGS OF go test]
set -uo pipefail

# go test calls this script again with each test binary.
if [ "${1:-}" = --exec ]; then
	shift
	env --default-signal=INT,QUIT ZERO_STALL=1 "$@" &
	binary=$!
	trap 'kill -KILL $binary 2>/dev/null; exit 130' INT TERM QUIT HUP
	# The first stop comes within 0.1 s, so that it also hits a binary that needs less than 1.5 s.
	sleep "0.0$((RANDOM % 9 + 1))"
	while kill -STOP $binary 2>/dev/null; do
		sleep 2.5
		kill -CONT $binary 2>/dev/null
		sleep 1.5
	done
	wait $binary
	exit
fi

cd "$(dirname "$0")/.." || exit 1
read -ra packages <<<"${PACKAGES:-./cluster ./cluster/keeper/... ./agent ./agent/guard $(go list ./agent/internal/... | grep -v /internal/database | xargs) ./proxy}"
runs=${RUNS:-5}
if [[ ! $runs =~ ^[1-9][0-9]*$ ]]; then
	echo "stall: RUNS is '$runs', and must be a number above 0" >&2
	exit 64
fi
mkdir -p bin
log=bin/stall.log
for run in $(seq "$runs"); do
	echo "=== run $run of $runs"
	# A stopped binary leaves its core free, so more packages than cores run at once.
	if ! go test -vet=off -v -count=1 -timeout=30m -p $((2 * $(nproc))) -exec "'$PWD/.ci/stall.sh' --exec" "${packages[@]}" "$@" >$log; then
		grep -aE '^[[:space:]]*--- FAIL|^FAIL|^panic:|^fatal error:' $log
		echo "stall: run $run failed; the tests' output is in $log" >&2
		exit 1
	fi
	grep -a '^ok' $log
done
echo "=== left out, and what they need"
awk '/^=== (RUN|CONT|NAME) / { test = $3 }
	sub(/.*: needs real time: /, "") { rows = rows "  " test ": " $0 "\n" }
	/^ok / && rows { printf "%s\n%s", $2, rows; rows = "" }' $log
