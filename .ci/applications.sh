#!/usr/bin/env bash
# Gets the applications of jepsen/mirror: installs Debian's ActiveRecord, and unpacks its MediaWiki into bin/mediawiki. A second run
# needs no network. MediaWiki is not installed, because its package would configure a web server and a timer.
set -euo pipefail
cd "$(dirname "$0")/.."

readonly PACKAGES=(mediawiki mediawiki-classes)
readonly INSTALLED=(php-cli php-intl php-mbstring php-mysql php-xml ruby ruby-activerecord ruby-mysql2)
readonly TO=$PWD/bin/mediawiki

.ci/deps.sh "${INSTALLED[@]/%/:dpkg}"

[ "$(cat "$TO/unpacked" 2>/dev/null)" != "${PACKAGES[*]}" ] || exit 0
rm -rf "$TO"
mkdir -p "$TO/download/lists/partial"
cd "$TO/download"
apt=(apt-get --quiet -o APT::Sandbox::User=root)
if ! "${apt[@]}" download "${PACKAGES[@]}"; then
	# The machine's package lists are missing or old. Private lists need no root.
	apt+=(-o "Dir::State::Lists=$PWD/lists" -o "Dir::Cache=$PWD")
	"${apt[@]}" update
	"${apt[@]}" download "${PACKAGES[@]}"
fi
for deb in *.deb; do dpkg -x "$deb" "$TO"; done
cd "$TO"
# The package links to the machine's own wiki, and names its cache and its logs. A test must touch none of them.
rm -rf download etc var
find . -type l -lname '/*' -delete
echo '<?php' >usr/share/mediawiki/includes/PlatformSettings.php
echo "${PACKAGES[*]}" >unpacked
