#!/usr/bin/env bash
# Prints a value for TEST that picks a part of a package's tests, so that a row of the ledger stays short.
# The part 2/3 has the second test, the fifth and so on, of those whose names match.
#
#	.ci/some-tests.sh DIRECTORY PART [PERL-REGEXP]
set -euo pipefail
cd "$(dirname "$0")/.."

names=$(grep -ohP '^func \KTest\w*(?=\(t )' "$1"/*_test.go | grep -P "${3:-.}" | LC_ALL=C sort | sed -n "${2%/*}~${2#*/}p" | paste -sd'|')
if [ -z "$names" ]; then
	echo "some-tests: part $2 of $1 has no test" >&2
	exit 1
fi
echo "($names)"
