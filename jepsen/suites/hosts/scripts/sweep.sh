#!/usr/bin/env bash
# Waits for the end of its input. Then it kills the processes of a cgroup, and removes the cgroup with all below it.
#
#	sweep.sh CGROUP
set -uo pipefail

trap '' INT TERM HUP PIPE
while read -r; do :; done
for ((try = 0; try < 1200; try++)); do
	[ -e "$1" ] || exit 0
	echo 1 >"$1/cgroup.kill" || exit
	find "$1" -depth -type d -delete 2>/dev/null || sleep 0.05
done
echo "$1 still has processes after a minute" >&2
exit 1
