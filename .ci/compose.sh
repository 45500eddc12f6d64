#!/usr/bin/env bash
# Runs compose.yaml without a Docker engine, and plays the quick start on it. Needs root.
#
# Compose reads the file, and buildah builds the image on stand-ins for the two base images. Each service then runs with its
# command, variables and volumes, as the image's user, in namespaces of its own. Nothing restarts a service, so one that
# fails is noticed. The logs go to bin/results/compose.
set -euo pipefail
cd "$(dirname "$0")/.."
umask 022
[ $$ = 1 ] || exec setpriv --pdeathsig KILL unshare --mount --net --pid --fork --kill-child --mount-proc .ci/compose.sh

readonly WORK=$PWD/bin/_compose/work LOGS=$PWD/bin/results/compose
declare -A job address
addresses=1

say() { echo "compose: $SECONDS s: $*"; }
die() {
	say "$*; see bin/results/compose" >&2
	exit 1
}

await() {
	local end=$((SECONDS + 180)) said
	until said=$("$@" 2>&1); do
		[ $SECONDS -lt $end ] || die "$* still fails after 180 s: $said"
		sleep .5
	done
}

# of prints a part of a service, each value ended by NUL: of SERVICE FILTER. Compose keeps a dollar sign doubled.
of() { jq -j ".services.$1 | $2"' | tostring | gsub("\\$\\$"; "$") + "\u0000"' "$WORK/model.json"; }
words_of() { of "$@" | tr '\0' '\n'; }

buildah() { TMPDIR=$WORK command buildah --root "$WORK/store" --runroot "$WORK/run" --storage-driver vfs "$@"; }

# build sets image, user and variables. The stand-in for Go's image borrows this machine's compiler and caches.
build() {
	local base name arguments config
	buildah pull --quiet docker-archive:bin/_kubernetes/images/mariadb.tar
	base=$(buildah from scratch)
	buildah add --quiet "$base" bin/_compose/golang /
	ln -s mawk "$(buildah mount "$base")/usr/bin/awk"
	mapfile -d '' arguments < <(of secrets '.build | "--file=" + .dockerfile, (.args | to_entries[] | "--build-arg=\(.key)=\(.value)"), .context')
	for name in GOROOT GOCACHE GOMODCACHE; do
		buildah config --env "$name=/mnt/$name" "$base"
		arguments=("--volume=$(go env $name):/mnt/$name" "${arguments[@]}")
	done
	buildah config --env PATH=/mnt/GOROOT/bin:/usr/bin:/bin --env "GOFLAGS=$(go env GOFLAGS)" "$base"
	buildah commit --quiet --rm "$base" "$(grep -o 'golang:[^ ]*' cli/deploy/Containerfile)"
	buildah build --pull-never --isolation chroot --cni-config-dir "$WORK/cni" --platform "linux/$(go env GOARCH)" --format docker --tag trial "${arguments[@]}"
	image=$(buildah mount "$(buildah from --pull-never trial)")
	config=$(buildah inspect --type image trial)
	user=$(jq -r .Docker.config.User <<<"$config")
	mapfile -t variables < <(jq -r '.Docker.config.Env[]' <<<"$config")
}

# publish_names lets only the names of running services resolve, as Docker does. Names and size change in one write.
publish_names() {
	local name lines='127.0.0.1 localhost'
	for name in "${!address[@]}"; do lines+=$'\n'"${address[$name]} $name"; done
	printf '%-1023s\n' "$lines" | dd of="$WORK/hosts" bs=1024 iflag=fullblock conv=notrunc status=none
}

# create makes a container with a new address. A new volume gets the owner of its mount point in the image.
create() {
	local dir=$WORK/c$((++addresses)) source target mode
	mkdir -p "$dir"/{upper,work,root}
	ln -sfn "$dir/root" "$WORK/$1"
	mount -t overlay image -o "lowerdir=$image,upperdir=$dir/upper,workdir=$dir/work" "$dir/root"
	mkdir -p "$dir/root"/{dev,proc}
	touch "$dir/root/etc/hosts"
	mount --bind "$WORK/hosts" "$dir/root/etc/hosts"
	mount --bind /dev "$dir/root/dev"
	while read -r source target mode; do
		mkdir -p "$dir/root$target"
		[ -e "$WORK/volumes/$source" ] || cp -a "$dir/root$target" "$WORK/volumes/$source"
		mount --bind -o "$mode" "$WORK/volumes/$source" "$dir/root$target"
	done < <(words_of "$1" '.volumes[] | "\(.source) \(.target) \(if .read_only then "ro" else "rw" end)"')
	address[$1]=10.77.0.$addresses
	ip netns add "$1"
	ip link add "c$addresses" master bridge0 up type veth peer name eth0 netns "$1"
	ip -n "$1" address add "${address[$1]}/24" dev eth0
	ip -n "$1" link set eth0 up
	ip -n "$1" link set lo up
	publish_names
}

# become replaces the shell by a command in a service's container: become SERVICE COMMAND ….
become() {
	local own
	mapfile -d '' own < <(of "$1" '.environment // {} | to_entries[] | "\(.key)=\(.value)"')
	exec nsenter --net="/run/netns/$1" unshare --uts --mount --pid --fork \
		sh -ec 'hostname "$0"; mount -t proc proc "$1/proc"; shift; exec "$@"' "$(words_of "$1" '.hostname // "container"')" "$WORK/$1" \
		env -i "${variables[@]}" "${own[@]}" /usr/sbin/chroot --userspec "$user" "$WORK/$1" "${@:2}"
}

# start starts a service after those that it depends on. A job of 0 has ended with success.
start() {
	local other command
	[ -z "${job[$1]:-}" ] || return 0
	for other in $(words_of "$1" '.depends_on // {} | keys[]'); do
		start "$other"
		[ "${job[$other]}" != 0 ] && [ "$(words_of "$1" ".depends_on.$other.condition")" = service_completed_successfully ] || continue
		wait "${job[$other]}" || die "$other has failed: $(tail -n 5 "$LOGS/$other.log")"
		job[$other]=0
	done
	create "$1"
	mapfile -d '' command < <(of "$1" '.command[]')
	become "$1" "${command[@]}" </dev/null >>"$LOGS/$1.log" 2>&1 &
	job[$1]=$!
}

# stop signals services at once, and removes their containers: stop SIGNAL SERVICE ….
stop() {
	local name
	for name in "${@:2}"; do
		[ "${job[$name]}" = 0 ] || pkill "-$1" --parent "${job[$name]}" || die "$name had ended: $(tail -n 5 "$LOGS/$name.log")"
	done
	for name in "${@:2}"; do
		[ "${job[$name]}" = 0 ] || wait "${job[$name]}" 2>/dev/null || [ "$1" = KILL ] || die "$name did not stop cleanly"
		ip netns delete "$name"
		unset "job[$name]" "address[$name]"
	done
	publish_names
}

up() { for service in $(jq -r '.services | keys[]' "$WORK/model.json"); do start "$service"; done; }
ctl() (become console zeroctl "$@")
published() { echo "${address[$1]}:$(words_of "$1" '.ports[0].target')"; }

# primary and orders read the load's last report.
primary() { grep -o 'db[1-3]$' "$LOGS/load.log" | tail -n 1; }
orders() { grep -oP '^\d+(?= orders)' "$LOGS/load.log" | tail -n 1; }
left() { primary | grep -v "$1"; }
exceeds() { [ "$(orders)" -gt "$1" ]; }

# browse opens the console as a browser does through the published port, with the token of the printed link.
browse() {
	local link
	link=$(grep -o 'http://localhost:.*' "$LOGS/console.log" | tail -n 1)
	curl --silent --show-error --fail --max-time 20 --noproxy '*' --location --cookie '' \
		--connect-to "localhost:$(words_of console '.ports[0].published'):$(published console)" --data "token=${link#*#}" "${link%#*}"
}

rm -rf "$LOGS"
mkdir -p "$WORK" "$LOGS"
for dir in "$WORK" /run /var/lib; do mount -t tmpfs -o mode=755 compose "$dir"; done # buildah caches in /var/lib
mkdir "$WORK/volumes"
touch "$WORK/hosts"
ip link add bridge0 up type bridge
ip address add 10.77.0.1/24 dev bridge0
bin/docker-compose config --format json >"$WORK/model.json"
build >"$LOGS/build.log"
say "the image is built"

up
await ctl status
await primary
browse >"$LOGS/console.html"
grep -q 'Log out' "$LOGS/console.html" || die "the console's link does not log in"
! grep -E 'href="(tunnels|monitoring)"' "$LOGS/console.html" || die "the console has a tab for an unused feature"
proxy=$(published p1)
MYSQL_PWD=$(become console cat /secrets/app/password) mariadb --no-defaults -h "${proxy%:*}" -P "${proxy#*:}" -u app app -e 'DO 1'
say "the fleet is healthy, the load writes, and both published ports answer"

old=$(primary)
ctl switchover db >"$LOGS/switchover.log"
await left "$old"
await ctl status
old=$(primary)
stop KILL "$old"
await left "$old"
start "$old"
await ctl status
! grep ERROR "$LOGS/load.log" || die "the load saw an error"
say "the load's connection outlived a switchover and the kill of $old"

stop KILL load
written=$(orders)
stop TERM console apply
stop TERM db1 db2 db3
stop TERM p1 p2
stop TERM k1 k2 k3 secrets
say "the fleet is down"
mv "$LOGS/load.log" "$LOGS/load.1.log"
up
await orders
exceeds "$written" || die "of $written orders, $(orders) are left"
await ctl status
say "ok: it is healthy again in new containers, with its $written orders"
