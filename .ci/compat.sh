#!/usr/bin/env bash
# Checks that programs written for the last release still compile. jepsen/compat writes a use of every exported name
# of that release, and a separate module compiles those uses against this tree. The check needs the full git history.
set -euo pipefail
cd "$(dirname "$0")/.."

readonly MODULE=github.com/zerokeeper/zero
# The underscore hides this directory from `go vet ./...`.
readonly DIR=$PWD/bin/_compat
rm -rf "$DIR"
.ci/released.sh uses

release=$(tail -n 1 jepsen/release/commits.txt | cut -c1-7)
mkdir -p "$DIR"
cp "bin/released/$release/uses.txt" "$DIR/uses.go"
cp go.mod go.sum "$DIR"
go mod edit -C "$DIR" -module example.org/user -require "$MODULE@v0.0.0" -replace "$MODULE=../.."
if ! go build -C "$DIR" -gcflags=-e .; then
	echo "compat: FAILED: bin/_compat/uses.go does not compile. Keep a name that the manual shows in its package's compat.go," \
		"and list any other under withdrawn in jepsen/compat/main.go." >&2
	exit 1
fi
echo "compat: ok: $(grep -c '^func _' "$DIR/uses.go") exported names of $release compile, with their fields and methods"
