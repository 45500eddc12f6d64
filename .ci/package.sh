#!/usr/bin/env bash
# Packs programs that make has built, as cli/deploy/nfpm.yaml describes. VERSION is what .ci/version.sh prints.
#
#	.ci/package.sh VERSION            bin/package/bin into bin/zero_VERSION_ARCH.deb
#	.ci/package.sh VERSION ARCH …     each bin/static/ARCH into a .deb and an .rpm in bin/dist
set -euo pipefail
cd "$(dirname "$0")/.."

readonly DIR=bin/package
declare -rA SUMMARY=(
	[zerokeeper]='member of the Raft group that decides which MySQL server is writable'
	[zeroproxy]='MySQL proxy that holds writes while the primary changes'
	[zeroagent]='control, fence and back up one MySQL or MariaDB server'
	[zeroctl]='set up and administer a fleet of zero'
)
made=@${SOURCE_DATE_EPOCH:-$(date +%s)}
mkdir -p $DIR/{bash,zsh,fish,examples,man,doc}
native=$DIR/bin
[ $# -eq 1 ] || native=bin/static/$(go env GOHOSTARCH)
for program in "$native"/*; do
	name=${program##*/}
	"$program" completion bash >"$DIR/bash/$name"
	"$program" completion zsh >"$DIR/zsh/_$name"
	"$program" completion fish >"$DIR/fish/$name.fish"
	.ci/manpage.sh "$program" "${SUMMARY[$name]}" "$1" "$(date -ud "$made" +%F)" | gzip -9n >"$DIR/man/$name.1.gz"
	[ "$name" = zeroctl ] || "$program" settings example >"$DIR/examples/$name.yaml"
done

# The underscore hides the copies of Go files from `go build ./...`.
rm -rf $DIR/_manual
.ci/manual.sh $DIR/_manual

export PACKAGE_VERSION=${1//-/\~} # dpkg and rpm sort 0.4.0~dev before 0.4.0

gzip -9n <CHANGELOG.md >$DIR/doc/NEWS.gz
printf 'zero (%s) unstable; urgency=medium\n\n  * NEWS.gz lists the changes.\n\n -- %s  %s\n' \
	"$PACKAGE_VERSION" "$(sed -n 's/^maintainer: //p' cli/deploy/nfpm.yaml)" "$(date -Rud "$made")" | gzip -9n >$DIR/doc/changelog.gz
.ci/libraries.sh "$1" | gzip -9n >$DIR/doc/libraries.gz

# pack FORMAT ARCH PROGRAMS TARGET [LIBC]
pack() {
	PACKAGE_ARCH=$2 PACKAGE_PROGRAMS=$3 PACKAGE_LIBC=${5:-} \
		go tool -modfile=jepsen/tools/go.mod nfpm package --config cli/deploy/nfpm.yaml --packager "$1" --target "$4"
}

if [ $# -eq 1 ]; then
	libc=$(getconf GNU_LIBC_VERSION | cut -d' ' -f2)
	rm -f bin/zero_*.deb
	pack deb "$(go env GOARCH)" "$native" bin/ "libc6 (>= $libc)"
fi
for arch in "${@:2}"; do
	for format in deb rpm; do pack $format "$arch" "bin/static/$arch" bin/dist/; done
done
