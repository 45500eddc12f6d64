#!/usr/bin/env bash
# Runs every fuzz target of the module. A failing input is kept by Go in the package's testdata/fuzz: fix, and commit it.
#
#	.ci/fuzz.sh TIME             each target for TIME (a Go duration)
#	.ci/fuzz.sh --budget SECONDS all targets in about SECONDS altogether, 1 to 3 s each, compilation not counted
#
# FUZZ=regexp in the environment picks targets by name.
set -euo pipefail
cd "$(dirname "$0")/.."

# Each target as "directory name", of this module only.
mapfile -t targets < <(
	grep -rEo --include='*_test.go' '^func Fuzz[A-Za-z0-9_]*' agent cli cluster fsm jepsen proxy transport |
		while IFS=: read -r file match; do
			[ -e "jepsen/tools/$file" ] || printf '%s %s\n' "$(dirname "$file")" "${match#func }"
		done | { grep -E " .*(${FUZZ:-Fuzz})" || true; } | sort -u
)
if [ ${#targets[@]} -eq 0 ]; then
	echo "fuzz: no target matches ${FUZZ:-Fuzz}" >&2
	exit 1
fi

# Only this module is instrumented for coverage, because -fuzz would compile every library again.
instrumented=('-gcflags=./...=-d=libfuzzer -dwarf=false')
lanes=1 workers=$(nproc)
case ${1:-} in
--budget)
	lanes=$workers workers=1 # short runs spend much of their time starting
	instrumented=()          # compiling with coverage would take longer than these runs
	milliseconds=$(($2 * 1000 * lanes / ${#targets[@]}))
	[ "$milliseconds" -le 3000 ] || milliseconds=3000
	[ "$milliseconds" -ge 1000 ] || milliseconds=1000
	time=${milliseconds}ms
	;;
?*) time=$1 ;;
*)
	echo "usage: .ci/fuzz.sh TIME | --budget SECONDS" >&2
	exit 64
	;;
esac

cache=$(go env GOCACHE)/fuzz/zero
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT

# build links the tests of a directory; one binary serves all its targets.
build() { go test -c -vet=off "${instrumented[@]}" -ldflags=-w -o "$(binary_of "$1")" "./$1"; }
# run fuzzes one target for a time, with its output in $out.
run() {
	local dir=$1 name=$2 binary=$3 time=$4
	(cd "$dir" && "$binary" -test.run='^$' -test.parallel="$workers" -test.fuzz="^$name\$" -test.fuzztime="$time" -test.fuzzcachedir="$cache/$dir") \
		>"$out" 2>&1
}
# late tells whether the last run failed only because its time was over: Go's fuzzer then sometimes reports "context
# deadline exceeded", without an input. A hang or a crash reads differently.
late() {
	grep -q '^ *context deadline exceeded$' "$out" &&
		! grep -Eq 'Failing input|panic|hung or terminated|_test\.go:[0-9]' "$out"
}
executed() { grep -Eq 'execs: [1-9]' "$out"; }

binary_of() { echo "$scratch/${1//\//-}.test"; }

# fuzz runs one target: DIRECTORY NAME.
fuzz() {
	local dir=$1 name=$2 out=$scratch/$BASHPID
	printf 'fuzz: %s %s\n' "$dir" "$name"
	mkdir -p "$cache/$dir"
	run "$dir" "$name" "$(binary_of "$dir")" "$time" && return
	late && executed && return
	if late; then
		echo "fuzz: $dir $name: the machine is busy, once more for 15 s"
		run "$dir" "$name" "$(binary_of "$dir")" 15s && return
		late && executed && return
	fi
	cat "$out"
	echo "fuzz: $dir $name FAILED; if an input did it, it is in $dir/testdata/fuzz/$name now: keep it" >&2
	return 1
}

# in_lanes calls a function for each item, with the item's words as arguments: LANES FUNCTION ITEM …
in_lanes() {
	local lanes=$1 function=$2 items=("${@:3}") pids=() failed=0 lane i pid
	for ((lane = 0; lane < lanes; lane++)); do
		for ((i = lane; i < ${#items[@]}; i += lanes)); do
			$function ${items[i]} || exit 1
		done &
		pids+=($!)
	done
	for pid in "${pids[@]}"; do wait "$pid" || failed=1; done
	return $failed
}

mapfile -t dirs < <(printf '%s\n' "${targets[@]% *}" | sort -u)
GOGC=400 GOMEMLIMIT=2GiB go list -test -export -f '{{"" -}}' "${instrumented[@]}" "${dirs[@]/#/.\/}"
GOGC=400 in_lanes "$(nproc)" build "${dirs[@]}"

echo "fuzz: ${#targets[@]} targets, $time each"
in_lanes "$lanes" fuzz "${targets[@]}"
