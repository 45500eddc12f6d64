#!/usr/bin/env bash
# Builds what the tests need of the last release from git history, once for each machine, and links it into bin/released/NAME.
#
#	.ci/released.sh programs    the four programs, which report NAME as their version
#	.ci/released.sh package     zero.deb, with the release's own Makefile, units and scripts, if it has zeroctl setup
#	.ci/released.sh uses        uses.txt, Go code that uses every exported name
#
# With "all" as the second argument, it also builds the older releases, which make old data.
set -euo pipefail
cd "$(dirname "$0")/.."

# These three run in a release's sources, and fill a directory: FUNCTION NAME DIRECTORY.
programs() {
	go build -ldflags "-w -X github.com/zerokeeper/zero/cli/daemon.Version=$1" -o "$2/" ./cli/zero{keeper,proxy,agent,ctl}
}
package() {
	[ -d cli/internal/setup ] || return 0
	MAKEFLAGS='' make --no-print-directory package
	mv bin/zero_*.deb "$2/zero.deb"
}
uses() {
	go build -C "$checkout" -o "$PWD/compat" ./jepsen/compat
	./compat ./{agent,cli,cluster,fsm,proxy,transport}/... >"$2/uses.txt"
}

# fill is what cached.sh calls: fill FUNCTION COMMIT DIRECTORY.
fill() {
	local checkout=$PWD
	if ! git cat-file -e "$2"; then
		echo "released: this clone lacks the release ${2:0:7}: run git fetch --unshallow" >&2
		exit 1
	fi
	echo "released: building the $1 of ${2:0:7}"
	mkdir "$3/source"
	git archive "$2" | tar -x -C "$3/source"
	(cd "$3/source" && GOFLAGS="$(go env GOFLAGS) -trimpath -buildvcs=false" "$1" "${2:0:7}" "$3")
	rm -rf "$3/source"
}

case ${1:-} in
fill)
	"$@"
	exit
	;;
programs | package) recipe=$(declare -f "$1") ;;
uses) recipe=$(declare -f uses; cat jepsen/compat/*.go | sha256sum) ;;
*)
	echo "usage: .ci/released.sh programs|package|uses [all]" >&2
	exit 64
	;;
esac
if [ "${2:-}" = all ]; then commits=$(<jepsen/release/commits.txt); else commits=$(tail -n 1 jepsen/release/commits.txt); fi
for commit in $commits; do
	name=${commit:0:7}
	kept=$(.ci/cached.sh "$name-$1" "$commit $(go version) $recipe" .ci/released.sh fill "$1" "$commit")
	mkdir -p "bin/released/$name"
	find "$kept" -type f ! -name '.*' -exec ln -sf -t "bin/released/$name" {} +
done
