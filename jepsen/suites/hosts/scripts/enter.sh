#!/usr/bin/env bash
# Runs root's shell on a host.
#
#	enter.sh CGROUP [ARGUMENT OF bash …]
set -euo pipefail

readonly name=${1##*/} cgroup=$1/boot/payload
shift
for pid in $(cat "$cgroup/init.scope/cgroup.procs" 2>/dev/null); do
	grep -qsE '^NSpid:.*\s1$' "/proc/$pid/status" || continue # a child of systemd that has not yet moved to its unit
	if grep -qs ^systemd-shutdow "/proc/$pid/comm"; then # it waits for each shell, and gets no SIGCHLD for one that is not its child
		kill -CHLD "$pid" || true
		break
	fi
	mkdir -p "$cgroup/shell"
	echo 0 >"$cgroup/shell/cgroup.procs"
	exec nsenter --target "$pid" --all --root --wd /usr/bin/env -i --chdir=/root \
		HOME=/root TERM=dumb LANG=C.UTF-8 DEBIAN_FRONTEND=noninteractive /bin/bash --login "$@"
done
echo "the host $name is off" >&2
exit 255
