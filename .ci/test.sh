#!/usr/bin/env bash
# Runs the parts of `make test`, stops at the first that fails, and ends with the seconds of each.
#
#	.ci/test.sh [PART …]     all parts when none is named
#
# Most tests wait for timeouts. The parts compile, verify and compat only compute. When named before e2e, these three
# run in turn at idle priority beside the tests. Their output is printed after they end.
set -uo pipefail
cd "$(dirname "$0")/.." || exit 1

readonly ALL=(deps build compile verify compat e2e hosts demo demo-control mirror zabbix rebuilds relays backups go-install unit jepsen fuzz-smoke)
parts=("$@")
[ ${#parts[@]} -gt 0 ] || parts=("${ALL[@]}")

table=() beside=()
started=$SECONDS
logs=$(mktemp -d)
clean() {
	local one
	for one in "${beside[@]}"; do kill -- "-${one#* }" 2>/dev/null; done
	wait
	rm -rf "$logs"
}
trap clean EXIT
# What failed, once more at the very end: where only the end of a log is kept, it is all that can be read.
why() {
	printf '\nwhy %s failed:\n' "$1"
	{
		grep -aE '^[[:space:]]*--- FAIL|^FAIL|^panic:|^fatal error:|DATA RACE|^[[:space:]]+[a-z0-9_]+_test\.go:[0-9]+:|^verify: .* FAILED|\.go:[0-9]+:[0-9]+: ' "$logs/$1"
		sed -n '/ runs green, /,$p' "$logs/$1" # jepsen says it itself
	} | cut -c1-300 | tail -n 25
}
finish() {
	local row part seconds result
	printf '\n%-14s %8s  %s\n' part seconds result
	for row in "${table[@]}"; do
		read -r part seconds result <<<"$row"
		printf '%-14s %8d  %s\n' "$part" "$seconds" "$result"
	done
	printf '%-14s %8d\n' total $((SECONDS - started))
}
# over notes how a part ended: PART SECONDS CODE [REMARK]. A failure ends everything.
over() {
	if [ "$3" -ne 0 ]; then
		table+=("$1 $2 FAILED ${4-}")
		finish
		why "$1"
		exit "$3"
	fi
	table+=("$1 $2 ok ${4-}")
}

# idle gets only what others leave; where that may not be asked for, the least share.
idle=(chrt --idle 0)
"${idle[@]}" true 2>/dev/null || idle=(nice -n 19)
# begin queues a part in the background. Its own process group lets clean end all of it.
begin() {
	set -m
	(
		[ ${#beside[@]} -eq 0 ] || tail --pid="${beside[-1]#* }" -f /dev/null
		begin=$SECONDS
		GOGC=400 GOMEMLIMIT=2GiB "${idle[@]}" make --no-print-directory "$1" >"$logs/$1" 2>&1
		echo "$((SECONDS - begin)) $?" >"$logs/$1.over"
	) &
	set +m
	beside+=("$1 $!")
}
# join reports the background parts that have ended. It waits for those that match the regular expression $1.
join() {
	local part pid seconds code
	while [ ${#beside[@]} -gt 0 ]; do
		read -r part pid <<<"${beside[0]}"
		[[ -e $logs/$part.over || ${beside[*]} =~ $1 ]] || return 0
		wait "$pid"
		beside=("${beside[@]:1}")
		printf '\n=== %s\n' "$part"
		cat "$logs/$part"
		seconds=0 code=1 # it may have been killed before it could say
		[ ! -s "$logs/$part.over" ] || read -r seconds code <"$logs/$part.over"
		over "$part" "$seconds" "$code" '(beside others)'
	done
}

# The tests run the programs that were built once, not once more for each package; so does fuzz-smoke what compile built.
export ZERO_BIN="$PWD/bin" ZERO_FUZZ_BIN="$logs/fuzz"
for i in "${!parts[@]}"; do
	part=${parts[i]}
	case $part in
	verify | compat | compile)
		if [[ " ${parts[*]:i+1} " == *' e2e '* ]]; then
			begin "$part"
			continue
		fi
		;;
	e2e | hosts | demo | demo-control | mirror | zabbix | rebuilds | relays) join none ;;
	backups | go-install | unit) join compile ;; # they use its results
	*) join . ;;
	esac
	printf '\n=== %s\n' "$part"
	begin=$SECONDS
	ONCE=1 make --no-print-directory "$part" 2>&1 | tee "$logs/$part"
	over "$part" $((SECONDS - begin)) "${PIPESTATUS[0]}"
done
join .
finish
