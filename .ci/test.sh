#!/usr/bin/env bash
# Runs targets of the Makefile in turn, stops at the first that fails, and ends with the seconds of each.
#
#	.ci/test.sh PART …
#
# The parts never overlap, and each compiles before it tests. So no compiler disturbs a test that measures time.
set -uo pipefail
cd "$(dirname "$0")/.." || exit 1

if [ $# -eq 0 ]; then
	echo "usage: .ci/test.sh PART …" >&2
	exit 64
fi
log=$(mktemp)
trap 'rm -f "$log"' EXIT

# What failed, once more at the very end: where only the end of a log is kept, it is all that can be read.
why() {
	printf '\nwhy %s failed:\n' "$1"
	{
		grep -aE '^[[:space:]]*--- FAIL|^FAIL|^panic:|^fatal error:|DATA RACE|^[[:space:]]+[a-z0-9_]+_test\.go:[0-9]+:|^lint: .* FAILED|\.go:[0-9]+:[0-9]+: ' "$log"
		sed -n '/ runs green, /,$p' "$log" # jepsen says it itself
	} | cut -c1-300 | tail -n 25
}

rows=()
for part in "$@"; do
	printf '\n=== %s\n' "$part"
	begin=$SECONDS result=ok
	ONCE=1 make --no-print-directory "$part" 2>&1 | tee "$log"
	code=${PIPESTATUS[0]}
	[ "$code" -eq 0 ] || result=FAILED
	rows+=("$part" $((SECONDS - begin)) "$result")
	[ "$code" -eq 0 ] || break
done
echo
printf '%-14s %8s  %s\n' part seconds result "${rows[@]}" total $SECONDS ''
[ "$code" -eq 0 ] || why "$part"
exit "$code"
