#!/usr/bin/env bash
# Updates the package lists that APT_CONFIG names, and then runs an apt-get command that downloads. It waits for a slow mirror,
# and begins again after a failure. apt keeps the files that have arrived.
#
#	APT_CONFIG=FILE .ci/debian-fetch.sh ARGUMENT …
set -euo pipefail

: "${APT_CONFIG:?must name a file that gives apt private lists}"
readonly ATTEMPTS=5
apt=(apt-get --quiet -o APT::Sandbox::User=root -o Acquire::Retries=3 -o Acquire::http::Timeout=120 -o Acquire::https::Timeout=120)
for ((attempt = 1; ; attempt++)); do
	"${apt[@]}" update || echo "debian-fetch: a source failed; trying with the others" >&2
	"${apt[@]}" "$@" && exit 0
	[ $attempt -lt $ATTEMPTS ] || break
	echo "debian-fetch: attempt $attempt of $ATTEMPTS failed" >&2
	sleep $((5 * attempt))
done
echo "debian-fetch: apt-get $* failed $ATTEMPTS times. Check the sources of apt and the network." >&2
exit 1
