#!/usr/bin/env bash
# Puts Debian's WordPress into bin/_wordpress/files.tar, with the packages that it needs on a host of .ci/host-image.sh.
set -euo pipefail
cd "$(dirname "$0")/.."

readonly DIR=$PWD/bin/_wordpress IMAGE=$PWD/bin/_image
[ -e "$IMAGE/complete" ] || exit 0 # without root there are no hosts
! cmp -s "$IMAGE/complete" "$DIR/complete" || exit 0
rm -rf "$DIR"
mkdir -p "$DIR"/{lists,archives}/partial
echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $(.ci/debian-mirror.sh) bookworm main" >"$DIR/sources.list"
cat >"$DIR/apt.conf" <<END
Dir::State "$DIR";
Dir::State::status "$IMAGE/root/var/lib/dpkg/status";
Dir::Cache "$DIR";
Dir::Etc::SourceList "$DIR/sources.list";
Dir::Etc::SourceParts "-";
Acquire::Languages "none";
END
APT_CONFIG=$DIR/apt.conf .ci/debian-fetch.sh --yes --no-install-recommends --download-only install wordpress apache2 libapache2-mod-php
# Installing them would take each test most of a minute.
for deb in "$DIR"/archives/*.deb; do dpkg-deb --extract "$deb" "$DIR/tree"; done
tar -C "$DIR/tree" --exclude='./usr/bin/maria*' --exclude=./usr/share/{doc,man,locale} -cf "$DIR/files.tar" .
rm -r "$DIR"/{tree,archives,lists}
cp "$IMAGE/complete" "$DIR"
