#!/usr/bin/env bash
# Runs a host until it powers off, through any number of reboots. The caller gives it namespaces for the network and for processes.
#
#	boot.sh IMAGE DIRECTORY CGROUP [OPTION OF systemd-nspawn …]
set -euo pipefail

readonly image=$1 dir=$2 cgroup=$3 REBOOT=133 FIRMWARE_SECONDS=2
shift 3
libs=$(echo "$image"/usr/lib/*-linux-gnu)
export SYSTEMD_NSPAWN_UNIFIED_HIERARCHY=1 SYSTEMD_NSPAWN_LOCK=0
unset NOTIFY_SOCKET

# systemd-nspawn comes from the image. It sees only the host's own cgroup, as the root of a version 2 hierarchy.
# "volatile" skips syncs, because a dozen installations on one disk would stall the keepers.
boot() {
	echo 0 >"$cgroup/boot/cgroup.procs" &&
		exec unshare --cgroup --pid --fork --mount-proc sh -ec '
			mount -n -t overlay overlay -o "volatile,lowerdir=$1,upperdir=$0/files,workdir=$0/work" "$0/root"
			mount -n -t tmpfs tmpfs /run
			mount -n -t tmpfs tmpfs /sys/fs/cgroup
			mount -n -t cgroup2 cgroup2 /sys/fs/cgroup
			shift; exec "$@"' "$dir" "$image" \
			"$libs"/ld-linux*.so.? --library-path "$libs:$libs/systemd" "$image/usr/bin/systemd-nspawn" \
			--boot --quiet --register=no --keep-unit --link-journal=no --resolv-conf=off --timezone=off --console=read-only \
			--capability=CAP_IPC_LOCK,CAP_NET_ADMIN --machine="${cgroup##*/}" --directory="$dir/root" "$@"
}

mkdir "$cgroup"
echo 0 >"$cgroup/cgroup.procs"
while :; do
	rm -rf "$dir/work"
	mkdir -p "$dir"/{work,root} "$cgroup/boot"
	# The network namespace outlives a power cut, so forget what keepalived has added.
	for floating in $(ip -o -4 addr show dev eth0 | grep -o '[0-9.]*/32'); do
		ip addr del "$floating" dev eth0
		ip route flush table local "$floating"
	done
	ip link set eth0 up
	code=0
	(boot "$@") || code=$?
	ip link set eth0 down
	[ $code = $REBOOT ] || exit $code
	sleep $FIRMWARE_SECONDS
	until grep -qx 'populated 0' "$cgroup/boot/cgroup.events"; do sleep 0.1; done
	find "$cgroup/boot" -depth -type d -delete
done
