#!/usr/bin/env bash
# Builds bin/released/NAME/zero.deb for each release that has zeroctl setup, with that release's own Makefile, units and scripts.
set -euo pipefail
cd "$(dirname "$0")/.."

# jepsen/release builds the released programs from the same path, so Go's build cache serves both.
readonly SOURCE=$PWD/bin/_source
trap 'rm -rf "$SOURCE"' EXIT

for commit in $(<jepsen/release/commits.txt); do
	package=bin/released/${commit:0:7}/zero.deb
	setup=$(git ls-tree "$commit" cli/internal/setup)
	if [ -z "$setup" ] || [ -e "$package" ]; then continue; fi
	rm -rf "$SOURCE"
	mkdir -p "$SOURCE" "${package%/*}"
	git archive "$commit" | tar -x -C "$SOURCE"
	MAKEFLAGS='' make --no-print-directory -C "$SOURCE" package BUILDFLAGS=-buildvcs=false
	mv "$SOURCE"/bin/zero_*.deb "$package"
done
