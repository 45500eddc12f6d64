#!/usr/bin/env bash
# Puts Debian's WordPress into files.tar, with the packages that it needs on a host of .ci/host-image.sh.
#
#	.ci/wordpress.sh [12|13]
#
# .ci/cached.sh keeps the file. bin/_wordpress links to its directory for Debian 12, and bin/_wordpress-13 for Debian 13.
set -euo pipefail
cd "$(dirname "$0")/.."

readonly DEBIAN=${1:-12}
suffix=-$DEBIAN
[ "$DEBIAN" != 12 ] || suffix=
readonly ROOT=$PWD/bin/_image$suffix/root LINK=bin/_wordpress$suffix

fill() {
	local dir=$1 deb suite
	suite=$(sed -n 's/^VERSION_CODENAME=//p' "$ROOT/usr/lib/os-release")
	mkdir -p "$dir"/{lists,archives}/partial
	echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $(.ci/debian-mirror.sh) $suite main" >"$dir/sources.list"
	cat >"$dir/apt.conf" <<-END
		Dir::State "$dir";
		Dir::State::status "$ROOT/var/lib/dpkg/status";
		Dir::Cache "$dir";
		Dir::Etc::SourceList "$dir/sources.list";
		Dir::Etc::SourceParts "-";
		Acquire::Languages "none";
	END
	APT_CONFIG=$dir/apt.conf .ci/debian-fetch.sh --yes --no-install-recommends --download-only install wordpress apache2 libapache2-mod-php
	# Installing them would take each test most of a minute.
	for deb in "$dir"/archives/*.deb; do dpkg-deb --extract "$deb" "$dir/tree"; done
	tar -C "$dir/tree" --exclude='./usr/bin/maria*' --exclude=./usr/share/{doc,man,locale} -cf "$dir/files.tar" .
	rm -r "$dir"/{tree,archives,lists}
}

[ -e "$ROOT" ] || exit 0 # without root there are no hosts
if [ "${2:-}" = --fill ]; then
	fill "$3"
else
	recipe=$(cat .ci/wordpress.sh "$ROOT/var/lib/dpkg/status" | sha256sum)
	files=$(.ci/cached.sh "wordpress-$DEBIAN" "$recipe" .ci/wordpress.sh "$DEBIAN" --fill)
	[ -L "$LINK" ] || rm -rf --one-file-system "$LINK"
	ln -sfT "$files" "$LINK"
fi
