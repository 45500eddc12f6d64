#!/usr/bin/env bash
# The inside of the cluster of .ci/kubernetes.sh, where this script is called lab.
#
#	lab load FILE …          gives each node the images of Docker archives
#	lab dns fresh|stale      restarts CoreDNS without a cache, or with one of 30 s
#	lab dns silent           stops CoreDNS from answering, until the next restart
#	lab off NODE             cuts the power of node1, node2 or node3
#	lab on NODE              boots it again
#	lab in NODE COMMAND …    runs a command on it
#
# /mnt/logs has the logs of the cluster's programs, and /mnt/volumes the volumes.
set -euo pipefail

# Node N has the address 10.88.0.1N, and its pods are in 10.90.N.0/24. The control plane and CoreDNS run on no node.
readonly CONTROL=10.88.0.1 SERVICES=10.89.0.0/24 NODES=(node1 node2 node3) PROGRAMS=/mnt/src/bin/_kubernetes

die() {
	printf 'lab: %s\n' "$*" >&2
	exit 1
}

# start runs a daemon: start NAME COMMAND ….
start() {
	setsid "${@:2}" </dev/null >>"/mnt/logs/$1.log" 2>&1 &
	echo $! >"/mnt/$1.pid"
}

stop() {
	[ -e "/mnt/$1.pid" ] || return 0
	kill -KILL "$(<"/mnt/$1.pid")"
	await test ! -e "/proc/$(<"/mnt/$1.pid")"
	rm "/mnt/$1.pid"
}

await() {
	local end=$((SECONDS + 180)) said
	until said=$("$@" 2>&1); do
		[ $SECONDS -lt $end ] || die "$* still fails after 180 s: $said. The logs go to bin/results/kubernetes."
		sleep .5
	done
}

# host gives new namespaces the mounts of a machine of their own.
host() {
	local controller dir
	hostname "$1"
	ip link set lo up
	mount -n -t tmpfs tmpfs /run
	mount -t sysfs sysfs /sys
	mount -t tmpfs tmpfs /sys/fs/cgroup
	while IFS=: read -r _ controller _; do
		[ -n "$controller" ] || continue
		mkdir "/sys/fs/cgroup/${controller#name=}"
		mount -t cgroup -o "${controller/name=/none,name=}" cgroup "/sys/fs/cgroup/${controller#name=}"
	done </proc/self/cgroup
	for dir in lib log tmp; do
		mkdir -p "/mnt/$1/$dir"
		mount --bind "/mnt/$1/$dir" /var/$dir
	done
}

kube_proxy() {
	start "$(hostname)-kube-proxy" env LD_LIBRARY_PATH="$PROGRAMS/debian/usr/lib/$(uname -m)-linux-gnu" \
		kube-proxy --kubeconfig "$KUBECONFIG" --hostname-override "$1" --proxy-mode nftables \
		--conntrack-max-per-core 0 --conntrack-tcp-timeout-established 0 --conntrack-tcp-timeout-close-wait 0
}

control_plane() {
	local token
	token=$(openssl rand -hex 16)
	echo "$token,admin,1,system:masters" >tokens.csv
	openssl genrsa -out accounts.key 2048
	cat >"$KUBECONFIG" <<-END
		apiVersion: v1
		kind: Config
		current-context: lab
		contexts: [{name: lab, context: {cluster: lab, user: admin}}]
		users: [{name: admin, user: {token: "$token"}}]
		clusters: [{name: lab, cluster: {server: "https://$CONTROL:6443", certificate-authority: /mnt/certs/apiserver.crt}}]
	END
	chmod 600 "$KUBECONFIG"
	start etcd etcd --data-dir /run/etcd --listen-peer-urls http://127.0.0.1:2380 --{listen,advertise}-client-urls=http://127.0.0.1:2379
	start kube-apiserver kube-apiserver --etcd-servers http://127.0.0.1:2379 --cert-dir certs --{bind,advertise}-address=$CONTROL \
		--token-auth-file tokens.csv --authorization-mode RBAC --service-cluster-ip-range $SERVICES \
		--kubelet-preferred-address-types InternalIP --service-account-issuer lab --service-account-{key,signing-key}-file=accounts.key
	await kubectl get --raw /readyz
	start kube-controller-manager kube-controller-manager --kubeconfig "$KUBECONFIG" --leader-elect=false --secure-port 0 \
		--root-ca-file certs/apiserver.crt --flex-volume-plugin-dir /run/volume-plugins
	start kube-scheduler kube-scheduler --kubeconfig "$KUBECONFIG" --leader-elect=false --secure-port 0
}

dns() {
	local cache=
	case $1 in
	silent) kill -STOP "$(</mnt/coredns.pid)"; return ;;
	stale) cache='cache 30' ;;
	fresh) ;;
	*) die "dns is fresh, stale or silent, not $1" ;;
	esac
	stop coredns
	cat >/mnt/Corefile <<-END
		. {
			bind $CONTROL
			template ANY ANY {
				rcode NXDOMAIN
			}
		}
		cluster.local in-addr.arpa {
			bind $CONTROL
			errors
			kubernetes cluster.local in-addr.arpa {
				kubeconfig $KUBECONFIG lab
				ttl 30
			}
			$cache
		}
	END
	start coredns coredns -conf /mnt/Corefile
	await getent ahostsv4 kubernetes.default.svc.cluster.local.
}

# watch prints a line for each change of an object, and begins again when the API server ends the request: watch KIND JSONPATH.
watch() { while :; do kubectl get "$1" --all-namespaces --watch -o jsonpath="$2"'{"\n"}' || sleep 1; done; }

# provision makes a local volume for each claim, on the node that the scheduler chose. Like a new disk, it belongs to root.
provision() {
	local phase namespace name uid size node
	watch pvc "{.status.phase} {.metadata['namespace','name','uid']} {.spec.resources.requests.storage} \
		{.metadata.annotations.volume\.kubernetes\.io/selected-node}" | while read -r phase namespace name uid size node; do
		[ "$phase" = Pending ] && [ -n "$node" ] && [ ! -e "/mnt/volumes/$uid" ] || continue
		mkdir -p -m 700 "/mnt/volumes/$uid/lost+found"
		kubectl create --validate=false -f - <<-END || rm -r "/mnt/volumes/$uid"
			apiVersion: v1
			kind: PersistentVolume
			metadata: {name: "$uid"}
			spec: {storageClassName: local, accessModes: [ReadWriteOnce], capacity: {storage: $size}, local: {path: /mnt/volumes/$uid},
			  claimRef: {namespace: "$namespace", name: "$name", uid: "$uid"},
			  nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [$node]}]}]}}}
		END
	done
}

# reclaim removes the volumes of deleted claims.
reclaim() {
	local name phase
	watch pv '{.metadata.name} {.status.phase}' | while read -r name phase; do
		[ "$phase" = Released ] && [ -e "/mnt/volumes/$name" ] || continue
		rm -rf "/mnt/volumes/$name" && kubectl delete pv "$name" --wait=false || echo "volume $name remains"
	done
}

storage() {
	kubectl create --validate=false -f - >/dev/null <<-END
		apiVersion: storage.k8s.io/v1
		kind: StorageClass
		metadata: {name: local, annotations: {storageclass.kubernetes.io/is-default-class: "true"}}
		provisioner: lab.test/local
		volumeBindingMode: WaitForFirstConsumer
	END
	start provision lab provision
	start reclaim lab reclaim
}

# node is the first process of a node.
node() {
	local n=${1#node} other
	host "$1"
	mount --make-rshared /
	cd "/mnt/$1"
	await ip address add "10.88.0.1$n/24" dev eth0
	ip link set eth0 up
	ip route add default via $CONTROL
	ip route add blackhole "10.90.$n.0/24" # the address of a deleted pod does not answer
	for other in "${NODES[@]#node}"; do [ "$other" = "$n" ] || ip route add "10.90.$other.0/24" via "10.88.0.1$other"; done
	mkdir -p cni
	cat >cni/pods.conflist <<-END
		{"cniVersion": "0.4.0", "name": "pods",
		 "plugins": [{"type": "ptp", "ipam": {"type": "host-local", "subnet": "10.90.$n.0/24", "routes": [{"dst": "0.0.0.0/0"}]}}]}
	END
	cat >containerd.toml <<-END
		version = 2
		disabled_plugins = ["io.containerd.internal.v1.opt", "io.containerd.snapshotter.v1.aufs"]
		[plugins."io.containerd.grpc.v1.cri"]
		sandbox_image = "pause:lab"
		disable_apparmor = true
		restrict_oom_score_adj = true
		cni = {bin_dir = "$PROGRAMS/debian/usr/lib/cni", conf_dir = "$PWD/cni"}
	END
	cat >kubelet.yaml <<-END
		apiVersion: kubelet.config.k8s.io/v1beta1
		kind: KubeletConfiguration
		featureGates: {KubeletInUserNamespace: true}
		cgroupDriver: cgroupfs
		clusterDNS: [$CONTROL]
		clusterDomain: cluster.local
		resolvConf: ""
		failSwapOn: false
		makeIPTablesUtilChains: false
		volumePluginDir: /run/volume-plugins
		imageGCHighThresholdPercent: 100
		evictionHard: {memory.available: 100Mi}
		authentication: {anonymous: {enabled: true}}
		authorization: {mode: AlwaysAllow}
	END
	start "$1-containerd" containerd --config containerd.toml
	await ctr version
	start "$1-kubelet" kubelet --config kubelet.yaml --kubeconfig "$KUBECONFIG" --node-ip "10.88.0.1$n" \
		--node-labels "topology.kubernetes.io/zone=zone$n"
	kube_proxy "$1"
	wait
}

# boot becomes the parent of a node's first process, in the node's cgroups.
boot() {
	local group file
	for group in /sys/fs/cgroup/*; do
		mkdir -p "$group/$1"
		[ "${group##*/}" != cpuset ] || for file in cpuset.{cpus,mems}; do cat "$group/$file" >"$group/$1/$file"; done
		[ ! -e "$group/cpu.shares" ] || echo 4096 >"$group/$1/cpu.shares" # a node outweighs a kubectl
		echo $$ >"$group/$1/cgroup.procs"
	done
	exec unshare --mount --net --pid --uts --ipc --cgroup --kill-child --mount-proc lab node "$1"
}

first_process() { pgrep --parent "$(<"/mnt/$1.pid")" --full "lab node $1"; }
inside() { nsenter --target "$(first_process "$1")" --mount --net --pid --uts "${@:2}"; }

on() {
	[ ! -e "/mnt/$1.pid" ] || return 0
	start "$1" lab boot "$1"
	await first_process "$1"
	ip link add "$1" up master nodes type veth peer name eth0 address "02:00:00:00:00:1${1#node}" netns "$(first_process "$1")"
	local files=/proc/$(first_process "$1")/root
	await test -S "$files/run/containerd/containerd.sock"
}

# off takes the link first, so that no peer learns of a closed connection.
off() {
	ip link delete "$1"
	stop "$1"
}

load() {
	local file node
	for file; do
		for node in "${NODES[@]}"; do inside "$node" ctr --namespace k8s.io images import - <"$file" >/dev/null; done
	done
}

# cluster is the first process of the cluster.
cluster() {
	local node resolver
	resolver=$(realpath -m /etc/resolv.conf)
	host control
	echo "nameserver $CONTROL" >resolv.conf
	[ -e "$resolver" ] || install -D /dev/null "$resolver" # it was in /run
	mount --bind resolv.conf "$resolver"
	ip link add nodes up address 02:00:00:00:00:01 type bridge
	ip address add $CONTROL/24 dev nodes
	ip route add $SERVICES dev nodes
	control_plane
	for node in "${NODES[@]}"; do
		on "$node"
		ip route add "10.90.${node#node}.0/24" via "10.88.0.1${node#node}"
	done
	storage
	dns fresh
	load "$PROGRAMS"/images/*.tar
	[ ! -e src/bin/zero-image.tar ] || load src/bin/zero-image.tar
	await kubectl wait node "${NODES[@]}" --for condition=Ready
	await kubectl get serviceaccount default
	kube_proxy node1 # Services work for the commands beside the cluster too
	echo "kubernetes: ${#NODES[@]} nodes are ready after $SECONDS s"
	touch ready
	wait
}

read -r _ outside _ </proc/self/uid_map
[ "$outside" != 0 ] && [ -n "${ZERO_KUBERNETES:-}" ] || die "this runs only inside the cluster: use make kubernetes-lab and bin/kube lab"
case ${1:-} in
cluster | boot | node | provision | reclaim | load | dns | on | off) "$@" ;;
in) inside "${@:2}" ;;
*) sed -n '4,/^set/s/^#//p' "$0" >&2 && exit 64 ;;
esac
