#!/usr/bin/env bash
# Unpacks Debian's build of MariaDB's own test suite into bin/mysql-test. A second run needs no network.
# The server comes along, because the recorded results are those of its exact version, and the installed one may be older.
set -euo pipefail
cd "$(dirname "$0")/.."

readonly PACKAGES=(mariadb-test mariadb-test-data mariadb-server-core)
readonly TO=$PWD/bin/mysql-test

.ci/deps.sh libpcre2-posix3:dpkg

[ "$(cat "$TO/unpacked" 2>/dev/null)" != "${PACKAGES[*]}" ] || exit 0
.ci/debian-extract.sh "$TO" "${PACKAGES[@]}"
# Many files wait until the server has closed their connections, which a pool keeps open. Both runs pause there instead.
echo 'real_sleep 0.5;' >"$TO/usr/share/mysql/mysql-test/include/wait_until_count_sessions.inc"
echo "${PACKAGES[*]}" >"$TO/unpacked"
