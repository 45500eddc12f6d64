#!/usr/bin/env bash
# Checks what `make dist` and `make image` have built. Its mounts, processes and ports are in namespaces of its own.
#
#	.ci/dist-check.sh VERSION IMAGE_FILE
set -Eeuo pipefail
self=$(realpath "$0")
cd "${self%/*}/.."
umask 022
export LC_ALL=C PATH=$PATH:/usr/sbin
readonly version=$1 image=$2 DIST=$PWD/bin/dist WORK=$PWD/bin/_dist-check QEMU=$PWD/bin/qemu
readonly PROGRAMS=(zerokeeper zeroproxy zeroagent zeroctl)
declare -rA MACHINE=([amd64]=x86_64 [arm64]=aarch64)

die() {
	echo "dist-check: $*" >&2
	exit 1
}
trap 'die "line $LINENO failed: $BASH_COMMAND"' ERR
ok() { echo "dist-check: ok: $*"; }
# equal WHAT GOT WANT
equal() { [ "$2" = "$3" ] || die "$1: got '$2', want '$3'"; }

if [ "${3:-}" != --inside ]; then
	[ "$(id -u)" -eq 0 ] || die "this check installs packages in a chroot: run it as root"
	.ci/deps.sh --only rpm:rpm file:file iproute2:ip python3:python3
	# Installing this package would register its emulators with the kernel.
	[ -x "$QEMU/usr/bin/qemu-aarch64-static" ] || .ci/debian-extract.sh "$QEMU" qemu-user-static
	mkdir -p "$WORK"
	exec timeout --foreground --signal=KILL 20m unshare --mount --net --pid --fork --kill-child --mount-proc "$self" "$1" "$2" --inside
fi
mount -t tmpfs work "$WORK"
ip link set lo up
native=$(dpkg --print-architecture)

checksums() {
	env -C "$DIST" sha256sum --check --strict --quiet SHA256SUMS
	equal "the files in SHA256SUMS" "$(cut -c67- "$DIST/SHA256SUMS" | sort)" "$(ls -I SHA256SUMS "$DIST")"
	ok checksums
}

modes() { find "$1" -mindepth 1 -printf '%P %M %U:%G\n' | sort; }
same() { diff -rq "$1" "$2" && diff <(modes "$1") <(modes "$2") || die "$1 and $2 differ"; }

# contents ARCH unpacks the three formats into $WORK/ARCH, and compares them.
contents() {
	local dir=$WORK/$1 deb=("$DIST"/*_"$1".deb) rpm=("$DIST"/*."${MACHINE[$1]}".rpm) program kind
	mkdir -p "$dir"/{rpm,tar}
	dpkg-deb --extract "${deb[@]}" "$dir/deb"
	rpm2archive --nocompression - <"${rpm[0]}" | tar -C "$dir/rpm" -x
	tar -C "$dir/tar" --strip-components=1 -xf "$DIST"/*_"$1".tar.gz
	equal "the .deb" "$(dpkg-deb --show --showformat='${Version} ${Architecture} ${Depends}' "${deb[@]}")" "${version//-/\~} $1 passwd"
	equal "the .rpm" "$(rpm --dbpath "$WORK/rpmdb" -qp --queryformat '%{VERSION} %{ARCH} [%{REQUIRES} ]' "${rpm[@]}" | sed 's/rpmlib([^ ]* //g')" \
		"${version//-/\~} ${MACHINE[$1]} /bin/sh shadow-utils "

	# These two differences are intended.
	mv "$dir"/rpm/usr/share/zsh/{site-functions,vendor-completions}
	install -D -m 644 LICENSE "$dir/deb/usr/share/licenses/zero/LICENSE"
	same "$dir/deb" "$dir/rpm"
	same "$dir/deb/usr" "$dir/tar"

	for program in "${PROGRAMS[@]}"; do
		kind=$(file --brief "$dir/tar/bin/$program")
		[[ $kind == *"${MACHINE[$1]/_/-}"*'statically linked'* ]] || die "$program for $1 is $kind"
	done
	ok "$1: the archive, the .deb and the .rpm have the same files, and static programs"
}

# programs ARCH COMMAND … runs each program behind COMMAND. A keeper stores a value, and has it after a restart.
programs() {
	local run=("${@:2}") program said verb keeper
	for program in "${PROGRAMS[@]}"; do
		said=$("${run[@]}" "/usr/bin/$program" --version)
		[[ $said == *"$version "*"linux/$1"* ]] || die "$program --version for $1 printed $said"
	done
	for verb in 'put dist check stored' 'get dist check'; do
		"${run[@]}" /usr/bin/zerokeeper --name k1 --data /var/lib/zero/keeper --listen 127.0.0.1:7001 --bootstrap-expect 1 --log-level error &
		keeper=$!
		until "${run[@]}" /usr/bin/zeroctl --keepers 127.0.0.1:7001 section list >/dev/null 2>&1; do
			kill -0 $keeper
			sleep 0.2
		done
		said=$("${run[@]}" /usr/bin/zeroctl --keepers 127.0.0.1:7001 section $verb)
		kill $keeper
		wait $keeper
	done
	equal "the value after a restart" "$said" stored
}

# emulated ARCH runs the programs of another architecture.
emulated() {
	local root=$WORK/$1/deb
	cp "$QEMU/usr/bin/qemu-${MACHINE[$1]}-static" "$root/qemu"
	mount --mkdir -t proc proc "$root/proc"
	programs "$1" chroot "$root" /qemu
	ok "$1: the programs run under qemu-user"
}

# container runs the image's programs with its user and its environment.
container() {
	local dir=$WORK/image root=$WORK/image/root config user layer environment
	field() { python3 -c "import json, sys; print(*json.load(sys.stdin)$2, sep='$3')" <"$dir/$1"; }
	mkdir -p "$root"
	tar -C "$dir" -xf "$image"
	for layer in $(field manifest.json '[0]["Layers"]' ' '); do tar -C "$root" --numeric-owner -xf "$dir/$layer"; done
	config=$(field manifest.json '[0]["Config"]' '')
	user=$(field "$config" '["config"]["User"]' '')
	mapfile -t environment < <(field "$config" '["config"]["Env"]' '\n')
	equal "the image's user" "$user" 1000:1000
	equal "the mode of the image's /tmp" "$(stat -c %a "$root/tmp")" 1777
	grep -q 'BEGIN CERTIFICATE' "$root/etc/ssl/ca-bundle.pem"
	same "$root/usr/bin" "$WORK/$native/tar/bin"
	mount --mkdir -t proc proc "$root/proc"
	programs "$native" env -i "${environment[@]}" chroot --userspec="$user" "$root"
	ok "the image's programs run as $user"
}

# older FORMAT writes $WORK/older.FORMAT, with today's files and scripts, and a lower version.
older() {
	PACKAGE_VERSION=0.0.1 PACKAGE_ARCH=$native PACKAGE_PROGRAMS=bin/static/$native \
		go tool -modfile=jepsen/tools/go.mod nfpm package --config cli/deploy/nfpm.yaml --target "$WORK/older.$1" >/dev/null
}

# life FORMAT FILE installs, upgrades and removes a package in a copy of Debian. Its systemctl only records the calls.
life() {
	local root=$WORK/$1/root install remove verify file
	local kept=(etc/zero/zerokeeper.yaml var/lib/zero/raft.db)
	called() {
		equal "systemctl's calls at the $1" "$(paste -sd';' "$root/calls")" "$2"
		: >"$root/calls"
	}
	mkdir -p "$WORK/$1"/{root,upper,work}
	mount -t overlay root -o "lowerdir=$PWD/bin/_image/root,upperdir=$WORK/$1/upper,workdir=$WORK/$1/work" "$root"
	mkdir -p "$root/run/systemd/system"
	printf '#!/bin/sh\necho "$*" >>/calls\n' >"$root/usr/bin/systemctl"
	if [ "$1" = deb ]; then
		local dpkg=(dpkg --root="$root" --log=/dev/null --no-triggers)
		install=("${dpkg[@]}" --install) verify=("${dpkg[@]}" --verify) remove=("${dpkg[@]}" --purge)
	else
		local rpm=(rpm --root "$root" --dbpath /var/lib/rpm --nodeps) # rpm's database knows none of Debian's packages
		install=("${rpm[@]}" --upgrade) verify=("${rpm[@]}" --verify) remove=("${rpm[@]}" --erase)
	fi

	older "$1"
	"${install[@]}" "$WORK/older.$1"
	called installation daemon-reload
	equal "the groups of the user zero" "$(chroot "$root" id -Gn zero)" zero
	chroot "$root" getent group zerokeeper zeroproxy >/dev/null
	for file in "${kept[@]}"; do echo kept >"$root/$file"; done

	"${install[@]}" "$2"
	called upgrade 'daemon-reload;start --no-block --job-mode=ignore-dependencies zero-stop-order.target;try-restart zeroconsole;is-active zeroproxy;start zeroaddress.socket;reload zeroproxy'
	"${verify[@]}" zero >"$WORK/changed"
	equal "changed files" "$(cat "$WORK/changed")" ''

	"${remove[@]}" zero
	called removal 'disable --now zeroctl-renew.timer zeroconsole zeroproxy zeroaddress.socket zeroagent zerokeeper zero-stop-order.target;daemon-reload'
	equal "left in /usr" "$(find "$WORK/$1/upper/usr" -name '*zero*')" ''
	for file in "${kept[@]}"; do equal "/$file" "$(cat "$root/$file")" kept; done
	chroot "$root" id zero >/dev/null

	rmdir "$root/run/systemd/system"
	"${install[@]}" "$2"
	"${remove[@]}" zero
	called 'installation and removal without systemd' ''
	ok ".$1: installation, upgrade and removal"
}

chart() {
	bin/helm template zero "$DIST"/zero-*.tgz >"$WORK/chart.yaml"
	grep -qE "image: \"?zero:${version%%[-+]*}\"?$" "$WORK/chart.yaml" || die "the chart does not name this release's image: correct its appVersion"
	ok "the packaged chart names this release's image"
}

checksums
for arch in "${!MACHINE[@]}"; do
	contents "$arch"
	[ "$arch" = "$native" ] || emulated "$arch"
done
container
life deb "$DIST"/*_"$native".deb
life rpm "$DIST"/*."${MACHINE[$native]}".rpm
chart
