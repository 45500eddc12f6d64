#!/usr/bin/env bash
# Runs a Kubernetes cluster of three nodes, and removes it afterwards.
#
#	.ci/kubernetes.sh COMMAND …    runs the command beside a new cluster, in the root of the checkout
#	.ci/kubernetes.sh --keep       keeps a cluster until Ctrl-C; `bin/kube COMMAND …` runs a command beside it
#
# The cluster has its own mounts, processes and network, with no route out. Its root is an unprivileged user of the machine,
# because kubelet and kube-proxy change the kernel's settings if they may. The real root only hands it user ids and cgroups.
set -euo pipefail
cd "$(dirname "$0")/.."
umask 022

# The first of the cluster's 65536 user ids, above those that useradd gives out in /etc/subuid.
readonly FIRST=700000000 PROGRAMS=/mnt/src/bin/_kubernetes
readonly ENVIRONMENT=(HOME=/mnt/home KUBECONFIG=/mnt/kubeconfig ZERO_KUBERNETES=/mnt
	"PATH=/mnt/bin:$PROGRAMS/conda/bin:$PROGRAMS/debian/usr/bin:$PROGRAMS/debian/usr/sbin:/usr/sbin:/usr/bin:/sbin:/bin")

die() {
	printf 'kubernetes: %s\n' "$*" >&2
	exit 1
}

# await waits for a condition while the cluster lives. Each step of the cluster's start has a limit of its own.
await() {
	until "$@"; do
		kill -0 "$box" 2>/dev/null || die "the cluster did not start: see above"
		sleep .2
	done
}

# delegate makes the cluster's cgroups, below those of this process.
delegate() {
	local controller own group file
	while IFS=: read -r _ controller own; do
		[ -n "$controller" ] || continue
		group=/sys/fs/cgroup/${controller#name=}${own%/}/${dir##*/}
		mkdir "$group"
		groups+=("$group")
		[ "$controller" != cpuset ] || for file in cpuset.{cpus,mems}; do cat "$group/../$file" >"$group/$file"; done
		[ ! -e "$group/cpu.shares" ] || echo 10240 >"$group/cpu.shares" # the weight of ten processes, not of one
		chown -R $FIRST:$FIRST "$group"
	done </proc/self/cgroup
}

join() { for group in "${groups[@]}"; do echo $BASHPID >"$group/cgroup.procs"; done; }

# confine becomes the parent of the cluster's first process. There, /mnt is the cluster's directory and /mnt/src the checkout.
confine() {
	join
	exec env -i "${ENVIRONMENT[@]}" unshare --mount sh -ec 'mount -o bind,ro . "$0/src"; mount --rbind "$0" /mnt; cd /mnt; exec "$@"' "$dir" \
		setpriv --reuid $FIRST --regid $FIRST --clear-groups --pdeathsig KILL \
		unshare --user sh -c 'until [ "$(id -u)" = 0 ]; do sleep .1; done; exec "$@"' - \
		unshare --mount --net --pid --uts --ipc --cgroup --kill-child --mount-proc lab cluster
}

confined() { [ -e "/proc/$box" ] && ! [ "/proc/$box/ns/user" -ef /proc/self/ns/user ]; }

# wrapper prints the script that runs a command beside the cluster.
wrapper() {
	echo '#!/usr/bin/env bash'
	echo 'set -e'
	declare -p groups first ENVIRONMENT
	declare -f join
	cat <<-'END'
		grep -qsx "$first" "${groups[0]}/cgroup.procs" || { echo "kube: the cluster has ended. Run make kubernetes-lab." >&2; exit 1; }
		join
		exec nsenter --target "$first" --user --mount --net --pid --uts --ipc --cgroup env -i "${ENVIRONMENT[@]}" TERM="$TERM" \
			sh -c 'cd "$0" 2>/dev/null || cd /mnt/src; exec "$@"' "$PWD" "${@:-bash}"
	END
}

remove() {
	local end=$((SECONDS + 60))
	trap '' INT TERM
	[ -z "$box" ] || { kill -KILL "$box" && wait "$box"; } 2>/dev/null || :
	for group in "${groups[@]}"; do
		until find "$group" -depth -type d -delete 2>/dev/null; do
			[ $SECONDS -lt $end ] || die "processes remain in $group. Remove it and $dir when they have ended."
			sleep .2
		done
	done
	! [ bin/kube -ef "$dir/kube" ] || rm bin/kube
	rm -rf bin/results/kubernetes
	mkdir -p bin/results
	cp -r "$dir/logs" bin/results/kubernetes
	rm -rf --one-file-system "$dir"
}

[ $# -gt 0 ] || die "name a command, or --keep"
[ "$(id -u)" -eq 0 ] || die "only root can hand the cluster its user ids and cgroups. Run this as root."
[ -d /sys/fs/cgroup/memory ] ||
	die "the cluster needs cgroup v1, and this machine has v2. Use a virtual machine that boots with systemd.unified_cgroup_hierarchy=0."
[ "$1" != --keep ] || ! bin/kube true 2>/dev/null || die "a cluster is kept already: use bin/kube, or end it first"

dir=$(mktemp -d -t zero-kubernetes.XXXXXX) groups=() box=
trap remove EXIT
trap 'exit 130' INT
trap 'exit 143' TERM HUP
mkdir "$dir"/{bin,home,logs,src,volumes}
cp .ci/kubernetes-cluster.sh "$dir/bin/lab"
cp bin/helm "$dir/bin"
chown -R $FIRST:$FIRST "$dir"
delegate
confine &
box=$!
await confined
for map in gid_map uid_map; do echo "0 $FIRST 65536" >"/proc/$box/$map"; done
await test -e "$dir/ready"
first=$(pgrep --parent $box)
wrapper >"$dir/kube"
chmod +x "$dir/kube"
if [ "$1" = --keep ]; then
	ln -sf "$dir/kube" bin/kube
	echo "kubernetes: up until Ctrl-C. Try bin/kube helm install zero cli/deploy/helm/zero, bin/kube kubectl get pods, or bin/kube lab."
	wait $box
else
	"$dir/kube" "$@" &
	wait $!
fi
