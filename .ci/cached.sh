#!/usr/bin/env bash
# Prints the directory in which a costly input of the tests is kept, and fills it first if it is absent. It lies outside the
# checkout, so that a fresh clone on the same machine builds nothing twice.
#
#	.ci/cached.sh NAME RECIPE COMMAND …
#
# RECIPE is a text that changes whenever the result would, such as a commit or the checksum of a script. COMMAND gets the empty
# directory as its last argument. ZERO_CACHE names another place for all of them. Any of them can be deleted between two runs.
set -euo pipefail
umask 022

if [ $# -lt 3 ]; then
	echo "usage: .ci/cached.sh NAME RECIPE COMMAND …" >&2
	exit 64
fi
# Tests that run as root start servers as other users, who cannot enter root's home.
if [ "$(id -u)" -eq 0 ]; then caches=/var/cache; else caches=${XDG_CACHE_HOME:-$HOME/.cache}; fi
cache=$(realpath -m "${ZERO_CACHE:-$caches/zero-tests}")
dir=$cache/$1-$(sha256sum <<<"$2" | cut -c1-12)

mkdir -p "$cache"
exec 9>"$dir.lock"
flock 9
if [ ! -e "$dir/.filled" ]; then
	rm -rf --one-file-system "$dir" # what an interrupted run has left
	mkdir "$dir"
	"${@:3}" "$dir" >&2 9>&-
	touch "$dir/.filled"
fi
echo "$dir"
