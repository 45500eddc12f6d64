#!/usr/bin/env bash
# Runs a test of what happens without root, and gives root up for it if necessary.
#
#	.ci/unprivileged.sh PACKAGE TEST
set -euo pipefail
cd "$(dirname "$0")/.."

if [ $# -ne 2 ]; then
	echo "usage: .ci/unprivileged.sh PACKAGE TEST" >&2
	exit 64
fi
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
go test -c -o "$dir/test" "$1"
chmod -R a+rX "$dir"
as=()
[ "$(id -u)" -ne 0 ] || as=(setpriv --reuid nobody --regid nogroup --clear-groups)
cd "$dir"
env -u CI -u ZERO_CHAOS_TIER "${as[@]}" ./test -test.v -test.run "^$2\$"
