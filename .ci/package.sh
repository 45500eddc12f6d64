#!/usr/bin/env bash
# Packs the programs in bin/package/bin into bin/zero_VERSION_ARCH.deb. `make package` builds the programs first.
#
#	.ci/package.sh VERSION     as .ci/version.sh prints it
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
for program in "$DIR"/bin/*; do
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

DEB_VERSION=${1//-/\~} # dpkg sorts 0.4.0~dev before 0.4.0
DEB_ARCH=$(go env GOARCH)
DEB_LIBC=$(getconf GNU_LIBC_VERSION | cut -d' ' -f2)
export DEB_VERSION DEB_ARCH DEB_LIBC

gzip -9n <CHANGELOG.md >$DIR/doc/NEWS.gz
printf 'zero (%s) unstable; urgency=medium\n\n  * NEWS.gz lists the changes.\n\n -- %s  %s\n' \
	"$DEB_VERSION" "$(sed -n 's/^maintainer: //p' cli/deploy/nfpm.yaml)" "$(date -Rud "$made")" | gzip -9n >$DIR/doc/changelog.gz
.ci/libraries.sh "$1" | gzip -9n >$DIR/doc/libraries.gz

rm -f bin/zero_*.deb
go tool -modfile=jepsen/tools/go.mod nfpm package --config cli/deploy/nfpm.yaml --packager deb --target bin/
