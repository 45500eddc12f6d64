#!/usr/bin/env bash
# Unpacks packages of another suite of Debian, with their dependencies. Nothing is installed on the machine. Does nothing, quickly and
# without a network, when they are there.
#
#	.ci/debian-unpack.sh DIRECTORY SUITE PACKAGE …
#
# PACKAGE:alone comes without its dependencies, and may conflict with the other packages.
set -euo pipefail

readonly to=$1 suite=$2 wanted=${*:3} apt=$1.apt
if [ "$(cat "$to/unpacked" 2>/dev/null)" = "$wanted" ]; then
	exit 0
fi
echo "unpacking Debian $suite's $wanted"
mirror=$("$(dirname "$0")/debian-mirror.sh")
rm -rf "$apt" # what a run that failed has left
mkdir -p "$apt/state/lists/partial" "$apt/cache/archives/partial" "$to"
touch "$apt/status"
echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror $suite main" >"$apt/sources.list"
# The suite gets lists, archives and a state of its own.
cat >"$apt/apt.conf" <<-END
	Dir::State "$apt/state";
	Dir::State::status "$apt/status";
	Dir::Cache "$apt/cache";
	Dir::Etc::SourceList "$apt/sources.list";
	Dir::Etc::SourceParts "-";
	Acquire::Languages "none";
END
export APT_CONFIG=$apt/apt.conf
fetch=$(realpath "$(dirname "$0")/debian-fetch.sh")
whole=() alone=()
for package in "${@:3}"; do
	case $package in
	*:alone) alone+=("${package%:alone}") ;;
	*) whole+=("$package") ;;
	esac
done
"$fetch" --yes --no-install-recommends --download-only install "${whole[@]}"
[ ${#alone[@]} -eq 0 ] || (cd "$apt/cache/archives" && "$fetch" download "${alone[@]}")
for deb in "$apt"/cache/archives/*.deb; do dpkg -x "$deb" "$to"; done
rm -rf "$apt"
echo "$wanted" >"$to/unpacked"
