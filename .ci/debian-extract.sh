#!/usr/bin/env bash
# Downloads packages of this machine's own suite, without their dependencies, and unpacks them into an emptied directory.
#
#	.ci/debian-extract.sh DIRECTORY PACKAGE …
set -euo pipefail

fetch=$(realpath "$(dirname "$0")/debian-fetch.sh")
readonly to=$1 fetch
shift
rm -rf "$to"
mkdir -p "$to/download/lists/partial"
cd "$to/download"
if ! apt-get --quiet -o APT::Sandbox::User=root download "$@"; then
	# The machine's package lists are missing or old, or the mirror is slow. Private lists need no root.
	printf 'Dir::State::Lists "%s/lists";\nDir::Cache "%s";\n' "$PWD" "$PWD" >apt.conf
	rm -f ./*.deb # fresh lists may name other versions
	APT_CONFIG=$PWD/apt.conf "$fetch" download "$@"
fi
for deb in *.deb; do dpkg -x "$deb" ..; done
cd ..
rm -rf download
