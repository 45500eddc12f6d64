#!/usr/bin/env bash
# Unpacks Debian's Zabbix 6.0 into bin/zabbix for jepsen/zabbix, and installs its libraries. A second run needs no network.
# The packages are not installed, because the server and the proxy conflict and would replace the machine's own Zabbix.
set -euo pipefail
cd "$(dirname "$0")/.."

readonly PACKAGES=(zabbix-proxy-sqlite3 zabbix-agent zabbix-agent2 zabbix-server-mysql zabbix-frontend-php)
readonly LIBRARIES=(libcurl3-gnutls libevent-2.1-7 libmariadb3 libmodbus5 libodbc2 libopenipmi0 libsnmp40 libsqlite3-0 libssh2-1 libxml2)
readonly PHP=(php-bcmath php-mbstring php-xml)
readonly TO=$PWD/bin/zabbix

.ci/deps.sh "${LIBRARIES[@]/%/:dpkg}" "${PHP[@]/%/:dpkg}"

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
rm -rf download
version=$(usr/sbin/zabbix_proxy --version)
if [[ $version != *'(Zabbix) 6.0.'* ]]; then
	echo "zabbix: the tests need Debian 12's Zabbix 6.0, but apt offers ${version%%$'\n'*}" >&2
	exit 1
fi
echo "${PACKAGES[*]}" >unpacked
