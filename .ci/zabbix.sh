#!/usr/bin/env bash
# Unpacks Debian 12's Zabbix 6.0 into bin/zabbix and Debian 13's Zabbix 7.0 into bin/zabbix7, for jepsen/suites/zabbix. A second run needs no network.
# The packages are not installed, because the server and the proxy conflict and would replace the machine's own Zabbix.
set -euo pipefail
cd "$(dirname "$0")/.."

readonly PACKAGES=(zabbix-proxy-sqlite3 zabbix-agent zabbix-agent2 zabbix-server-mysql zabbix-frontend-php)
readonly LIBRARIES=(libcurl3-gnutls libevent-2.1-7 libmariadb3 libmodbus5 libodbc2 libopenipmi0 libsnmp40 libsqlite3-0 libssh2-1 libxml2)
readonly PHP=(php-bcmath php-mbstring php-xml)
readonly TO=$PWD/bin/zabbix SEVEN=$PWD/bin/zabbix7

.ci/deps.sh "${LIBRARIES[@]/%/:dpkg}" "${PHP[@]/%/:dpkg}"

# The 7.0 programs run with their own suite's loader and libraries. The 7.0 frontend runs on this machine's PHP.
.ci/debian-unpack.sh "$SEVEN" trixie zabbix-proxy-sqlite3 zabbix-agent zabbix-agent2 zabbix-sender libmariadb3 \
	zabbix-server-mysql:alone zabbix-frontend-php:alone

[ "$(cat "$TO/unpacked" 2>/dev/null)" != "${PACKAGES[*]}" ] || exit 0
.ci/debian-extract.sh "$TO" "${PACKAGES[@]}"
version=$("$TO/usr/sbin/zabbix_proxy" --version)
if [[ $version != *'(Zabbix) 6.0.'* ]]; then
	echo "zabbix: the tests need Debian 12's Zabbix 6.0, but apt offers ${version%%$'\n'*}" >&2
	exit 1
fi
echo "${PACKAGES[*]}" >"$TO/unpacked"
