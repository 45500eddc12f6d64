#!/usr/bin/env bash
# Packs the programs in bin/package/bin into bin/zero_VERSION_ARCH.deb. `make package` builds the programs first.
#
#	.ci/package.sh VERSION     as .ci/version.sh prints it
set -euo pipefail
cd "$(dirname "$0")/.."

readonly DIR=bin/package
mkdir -p $DIR/{bash,zsh,fish,examples}
for program in "$DIR"/bin/*; do
	name=${program##*/}
	"$program" completion bash >"$DIR/bash/$name"
	"$program" completion zsh >"$DIR/zsh/_$name"
	"$program" completion fish >"$DIR/fish/$name.fish"
	[ "$name" = zeroctl ] || "$program" settings example >"$DIR/examples/$name.yaml"
done

# The underscore hides the copies of Go files from `go build ./...`.
rm -rf $DIR/_manual
.ci/manual.sh $DIR/_manual

DEB_VERSION=${1//-/\~} # dpkg sorts 0.4.0~dev before 0.4.0
DEB_ARCH=$(go env GOARCH)
DEB_LIBC=$(getconf GNU_LIBC_VERSION | cut -d' ' -f2)
export DEB_VERSION DEB_ARCH DEB_LIBC
rm -f bin/zero_*.deb
go tool -modfile=jepsen/tools/go.mod nfpm package --config cli/deploy/nfpm.yaml --packager deb --target bin/
