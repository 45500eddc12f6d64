#!/usr/bin/env bash
# Makes the root file system of the hosts of jepsen/suites/hosts: a small Debian with systemd and sshd.
# The hosts have no route out, so the image has a package archive of its own, with the database servers, keepalived and nftables.
#
#	.ci/host-image.sh [12|13]
#
# .ci/cached.sh keeps the image. bin/_image links to Debian 12, and bin/_image-13 to Debian 13.
set -euo pipefail
cd "$(dirname "$0")/.."
umask 022

readonly DEBIAN=${1:-12} ARCHIVE=/var/local/archive STAND_INS=jepsen/suites/hosts/testdata/packages
case $DEBIAN in
12) readonly SUITE=bookworm LINK=bin/_image OPTIONS=(--include=libaio1 --hook-dir=/usr/share/mmdebstrap/hooks/merged-usr) ;;
13) readonly SUITE=trixie LINK=bin/_image-13 OPTIONS=(--include=libaio1t64) ;;
*)
	echo "host-image: there is no recipe for Debian $DEBIAN: name 12 or 13" >&2
	exit 64
	;;
esac
readonly SYSTEM=systemd,systemd-sysv,systemd-container,dbus,iproute2,libcap2-bin,procps,openssh-server
# What MariaDB depends on. Each host would otherwise install it anew.
readonly LIBRARIES=galera-4,gawk,libconfig-inifiles-perl,libdbi-perl,libncurses6,libnuma1,liburing2,lsof,psmisc,rsync,socat
# The server recommends the providers, so a host gets them with --install-recommends.
readonly PACKAGES=(mariadb-server mariadb-backup mariadb-plugin-provider-{bzip2,lz4,lzma,lzo,snappy} keepalived nftables)

recipe() { find .ci/host-image.sh $STAND_INS -type f | LC_ALL=C sort | xargs sha256sum; }

# bootstrap installs Debian. Its mounts and processes end with its namespaces.
bootstrap() {
	unshare --mount --pid --fork --kill-child --mount-proc \
		mmdebstrap --mode=root --variant=apt --include="$SYSTEM,$LIBRARIES" "${OPTIONS[@]}" \
		--dpkgopt=force-unsafe-io --aptopt='APT::Install-Recommends "false"' --aptopt='Acquire::Retries "8"' \
		--aptopt="$(apt-config dump Acquire::http Acquire::https)"' Acquire::http::Timeout "120";' $SUITE "$ROOT" "$source"
}

# archive fills the image's package archive. Its packages are not compressed, which saves each installation seconds.
archive() {
	local deb tree
	mkdir -p "$WORK"/{lists/partial,archives/partial,trees} "$ROOT$ARCHIVE"
	echo "$source" >"$WORK/sources.list"
	cat >"$WORK/apt.conf" <<-END
		Dir::State "$WORK";
		Dir::State::status "$ROOT/var/lib/dpkg/status";
		Dir::Cache "$WORK";
		Dir::Etc::SourceList "$WORK/sources.list";
		Dir::Etc::SourceParts "-";
		Acquire::Languages "none";
	END
	APT_CONFIG=$WORK/apt.conf .ci/debian-fetch.sh --yes --no-install-recommends --download-only install "${PACKAGES[@]}"
	for deb in "$WORK"/archives/*.deb; do dpkg-deb --raw-extract "$deb" "$WORK/trees/$(dpkg-deb --field "$deb" Package)"; done
	for tree in "$STAND_INS"/*; do
		cp -r "$tree" "$WORK/trees"
		chmod -R u=rwX,go=rX "$WORK/trees/${tree##*/}"
	done
	for tree in "$WORK"/trees/*; do
		deb=$ROOT$ARCHIVE/${tree##*/}.deb
		dpkg-deb -Znone --build "$tree" "$deb" >&2
		dpkg-deb --field "$deb"
		printf 'Filename: ./%s\nSize: %s\nSHA256: %s\n\n' "${deb##*/}" "$(stat -c %s "$deb")" "$(sha256sum <"$deb" | cut -d' ' -f1)"
	done >"$ROOT$ARCHIVE/Packages"
	echo "deb [trusted=yes] file:$ARCHIVE ./" >"$ROOT/etc/apt/sources.list"
	rm -rf "$WORK"
}

# configure lets root log in from host to host, and masks the units that act on the kernel, on disks or by the calendar.
configure() {
	env -i PATH=/usr/sbin:/usr/bin unshare --net chroot "$ROOT" sh -ec '
		apt-get update
		mkdir -p ~root/.ssh; cd ~root/.ssh
		ssh-keygen -q -t ed25519 -N "" -C lab -f id_ed25519
		cp id_ed25519.pub authorized_keys
		echo "* $(cat /etc/ssh/ssh_host_ed25519_key.pub)" >known_hosts
		echo "KexAlgorithms curve25519-sha256" >config
		systemctl mask systemd-sysctl systemd-binfmt systemd-modules-load systemd-pstore console-getty e2scrub_reap \
			dev-hugepages.mount sys-fs-fuse-connections.mount fstrim.timer e2scrub_all.timer apt-daily.timer apt-daily-upgrade.timer
		: >/etc/machine-id; : >/etc/resolv.conf; rm -f /var/lib/dbus/machine-id'
}

if [ "$(id -u)" -ne 0 ]; then
	echo "host-image: not made, because it needs root, as do the tests that use it"
elif [ "${2:-}" = --fill ]; then
	readonly ROOT=$3/root WORK=$3/work
	.ci/deps.sh mmdebstrap:mmdebstrap
	source="deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $(.ci/debian-mirror.sh) $SUITE main"
	bootstrap
	archive
	configure
else
	image=$(.ci/cached.sh "debian-$DEBIAN" "$(recipe)" .ci/host-image.sh "$DEBIAN" --fill)
	mkdir -p bin
	[ -L $LINK ] || rm -rf --one-file-system $LINK
	ln -sfT "$image" $LINK
fi
