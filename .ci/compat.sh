#!/usr/bin/env bash
# Checks that programs written for each release still compile. jepsen/compat writes a use of every exported name
# of a release, and a separate module compiles those uses against this tree. The check needs the full git history.
set -euo pipefail
cd "$(dirname "$0")/.."

readonly MODULE=github.com/zerokeeper/zero
# The underscore hides these directories from `go vet ./...`.
readonly DIR=$PWD/bin/_compat
rm -rf "$DIR"
.ci/released.sh uses

failed=0
for commit in $(<jepsen/release/commits.txt); do
	release=${commit:0:7}
	user=$DIR/$release
	mkdir -p "$user"
	cp "bin/released/$release/uses.txt" "$user/uses.go"
	cp go.mod go.sum "$user"
	go mod edit -C "$user" -module example.org/user -require "$MODULE@v0.0.0" -replace "$MODULE=../../.."
	if go build -C "$user" -gcflags=-e .; then
		echo "compat: ok: $(grep -c '^func _' "$user/uses.go") exported names of $release compile, with their fields and methods"
	else
		echo "compat: FAILED: bin/_compat/$release/uses.go does not compile. Keep each released name in its package's compat.go." >&2
		failed=1
	fi
done
exit $failed
