#!/usr/bin/env bash
# Runs targets of the Makefile, and ends with the seconds of each. It goes on after a failed part, and then fails at the end.
#
#	.ci/test.sh STAGE …
#
# bin/results gets each test's result and seconds, in the format of go test -json, and the table as TABLE.txt.
#
# Stages run in turn. A stage is one part, or lanes that run side by side: in a,b+c the parts a and b run in turn, beside c.
# Lanes that compile and lanes that test never share a stage, so no compiler disturbs a test that measures time.
set -uo pipefail
cd "$(dirname "$0")/.." || exit 1

if [ $# -eq 0 ]; then
	echo "usage: .ci/test.sh STAGE …" >&2
	exit 64
fi
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
trap 'touch "$dir/interrupted"; wait; exit 130' INT
touch "$dir/made" "$dir/failed" "$dir/began"

# All parts but these keep their files in memory, where the machine has room and TMPDIR is not set. On one disk, a test's writes
# stall the syncs of another's keepers, which then lose their leader.
ON_DISK='demo jepsen'
MEMORY=/dev/shm
ROOM_KIB=$((8 << 20))
roomy() {
	[ -w $MEMORY ] && ! grep -qE "^\S+ $MEMORY \S+ \S*noexec" /proc/mounts &&
		[ "$(df -Pk $MEMORY | awk 'NR == 2 { print $4 }')" -ge $ROOM_KIB ] &&
		[ "$(awk '$1 == "MemAvailable:" { print $2 }' /proc/meminfo)" -ge $((2 * ROOM_KIB)) ]
}
[ -z "${TMPDIR:-}" ] && roomy && in_memory=TMPDIR=$MEMORY || in_memory=

# What failed, once more at the very end: where only the end of a log is kept, it is all that can be read.
why() {
	printf '\nwhy %s failed:\n' "$1"
	{
		grep -aE '^[[:space:]]*--- FAIL|^=== FAIL|^FAIL|^panic:|^fatal error:|DATA RACE|^[[:space:]]+[a-z0-9_]+_test\.go:[0-9]+:|^lint: .* FAILED|\.go:[0-9]+:[0-9]+: ' "$dir/$1.log" |
			grep -av ': the end of [^ ]*\.log:$'
		grep -a -A4 '_test\.go:.* a look$' "$dir/$1.log" # the findings of zeroctl status
		grep -a -A4 '_test\.go:.*: exit [0-9]*, want' "$dir/$1.log" # what the command said
		sed -n '/ runs green, /,$p' "$dir/$1.log" # jepsen says it itself
	} | cut -c1-300 | tail -n 25
}

# busy prints the seconds that the machine's cores have worked since its start.
busy() { awk -v hz="$(getconf CLK_TCK)" '$1 == "cpu" { printf "%d", ($2 + $3 + $4 + $7 + $8) / hz }' /proc/stat; }

row() { printf '%-18s %8s %8s  %s\n' "$@" >>"$dir/table"; }

# run makes one part. make takes the parts before it as done, so that no lane rebuilds what another lane uses.
run() {
	local part=$1 begin=$SECONDS result=ok made place=
	mapfile -t made <"$dir/made"
	[[ " $ON_DISK " == *" $part "* ]] || place=$in_memory
	printf '\n=== %s\n' "$part"
	rm -f "bin/results/$part".*.json
	# bash starts a lane with Ctrl-C ignored.
	if env --default-signal=INT,QUIT ONCE=1 ${place:+"$place"} make --no-print-directory "${made[@]/#/--old-file=}" "$part" 2>&1 | tee "$dir/$part.log"; then
		echo "$part" >>"$dir/made"
	else
		result=FAILED
		echo "$part" >>"$dir/failed"
	fi
	row "$part" $((SECONDS - begin)) '' $result
}

# lane runs parts in turn, and prints each part's output in one piece.
lane() {
	local part
	for part in ${1//,/ }; do
		[ -e "$dir/interrupted" ] && return
		run "$part" >"$dir/$part.out"
		flock "$dir/made" cat "$dir/$part.out"
	done
}

# slowest lists the unit tests of this run that took longest. A suite's test also counts, and logs, its wait for a place.
slowest() {
	grep -q unit "$dir/made" "$dir/failed" || return 0
	printf '\nthe slowest unit tests:\n'
	find bin/results -name '*unit*.json' -newer "$dir/began" -exec cat {} + | bin/tools/gotestsum tool slowest --num 10
}

row part seconds 'of cores' result
start=$(busy)
for stage in "$@"; do
	begin=$SECONDS before=$(busy)
	if [[ $stage == *[+,]* ]]; then
		printf '\n=== side by side: %s\n' "${stage//+/ | }"
		for parts in ${stage//+/ }; do lane "$parts" & done
		wait
	else
		run "$stage"
	fi
	row '  stage' $((SECONDS - begin)) $(($(busy) - before)) ''
done
row total $SECONDS $(($(busy) - start)) ''
slowest
echo
mkdir -p bin/results
tee "bin/results/${TABLE:-parts}.txt" <"$dir/table"
for part in $(<"$dir/failed"); do why "$part"; done
[ ! -s "$dir/failed" ]
