#!/usr/bin/env bash
# Installs what the tests and the demo need and this machine lacks: Debian packages, by name. Does nothing, quickly and
# without a network, when all is there. It starts no daemon. Without an option it covers `make test`, and --demo covers only `make demo`.
# --more adds what `make test-more` needs, and --soak adds that and what only `make soak` needs.
# Other arguments are what one target alone needs beside that, as "package:test": `make bench-mysql` calls `deps.sh haproxy:haproxy`.
# --only covers nothing but those arguments.
set -euo pipefail

readonly GO_WANTED=1.27
# What a package is wanted for, as "package:test"; the test is a program to be found, a file, or "dpkg" for the package's status.
readonly DEMO=(
	mariadb-server:mariadbd
	mariadb-server:mariadb-install-db
	mariadb-client:mariadb
	mariadb-backup:mariadb-backup
)
WANTED=(
	"${DEMO[@]}"
	sysbench:sysbench
	iproute2:ip         # namespaces and links of the chaos tests
	e2fsprogs:mkfs.ext4 # volumes that lose power
	util-linux:fsfreeze
	mount:mount
	gcc:gcc
	libc6-dev:/usr/include/stdlib.h # only recommended by gcc; the race detector needs it
	python3:python3
	git:git
	openssl:openssl
)
# What only `make test-more` plays with.
readonly MORE=(
	prometheus:promtool     # jepsen/suites/monitoring loads the alert rules
	tzdata:/usr/share/zoneinfo/Asia/Tokyo # zeroagent supervise loads the zones
	systemd:journalctl      # reads the journals of jepsen/suites/hosts
	python3-aiosmtpd:/usr/lib/python3/dist-packages/aiosmtpd # takes the keepers' mail
	# jepsen/suites/backups reads an archive without zero
	age:age
	zstd:zstd
	percona-toolkit:pt-query-digest # reads the proxy's slow log; pt-table-checksum runs beside the comparison of rows
	chromium:chromium               # jepsen/suites/console drives it
	# the tools of jepsen/suites/relays
	curl:curl
	nginx:nginx
	redis-server:redis-server
	openssh-server:sshd
	iperf3:iperf3
	netcat-openbsd:nc.openbsd
	# the clients of jepsen/suites/mirror
	php-cli:php
	php-mysql:/var/lib/dpkg/info/php-mysql.list # a name without a version
	python3-pymysql:/usr/lib/python3/dist-packages/pymysql
)
# What only `make soak` plays with.
readonly SOAK=(
	rsync:rsync
	strace:strace
	default-jdk-headless:javac
	libmariadb-java:/usr/share/java/mariadb-java-client.jar
	python3-mysqldb:/usr/lib/python3/dist-packages/MySQLdb
)
# Daemons are where an ordinary user's PATH does not look.
PATH=$PATH:/usr/sbin:/sbin

say() { printf 'deps: %s\n' "$*"; }
die() {
	printf 'deps: %s\n' "$*" >&2
	exit 1
}

check_go() {
	command -v go >/dev/null || die "Go $GO_WANTED or newer is needed and there is no go in PATH: see https://go.dev/doc/install"
	local have
	have=$(GOTOOLCHAIN=local go env GOVERSION)
	have=${have#go}
	if [ "$(printf '%s\n' "$GO_WANTED" "$have" | sort -V | head -n 1)" != "$GO_WANTED" ]; then
		die "Go $GO_WANTED or newer is needed and this is go$have: see https://go.dev/doc/install"
	fi
}

# missing prints the packages to install, one a line: of WANTED and of its arguments.
missing() {
	local want package probe
	for want in "${WANTED[@]}" "$@"; do
		package=${want%%:*} probe=${want#*:}
		case $probe in
		dpkg) [[ $(dpkg-query --show --showformat='<${db:Status-Status}>' "$package" 2>/dev/null) == *'<installed>'* ]] || echo "$package" ;;
		/*) [ -e "$probe" ] || echo "$package" ;;
		*) command -v "$probe" >/dev/null || echo "$package" ;;
		esac
	done | sort -u
}

readonly POLICY=/usr/sbin/policy-rc.d
readonly PRESET=/run/systemd/system-preset/00-zero-deps.preset

# restore puts the machine's own policy back, or leaves it without one as it was.
restore() {
	rm -f "$PRESET" "$apt_log"
	if [ -n "${policy_kept:-}" ]; then
		mv -f "$policy_kept" "$POLICY"
	else
		rm -f "$POLICY"
	fi
}

# progress shows apt's status lines: on a terminal as one line that it redraws, and otherwise a line for each quarter.
progress() {
	local kind percent text step shown=
	while IFS=: read -r kind _ percent text; do
		[[ $percent =~ ^[0-9]+(\.|$) ]] || IFS=: read -r percent text <<<"$text" # the package's name had an architecture
		percent=${percent%%.*}
		[[ $percent =~ ^[0-9]+$ ]] || continue
		case $kind in
		dlstatus) step=downloading ;;
		pmstatus) step=installing ;;
		*) continue ;;
		esac
		if [ -t 1 ]; then
			printf '\r\033[Kdeps: %s %3d %%  %.50s' "$step" "$percent" "$text"
		elif [ "$shown" != "$step $((percent / 25))" ]; then
			shown="$step $((percent / 25))"
			say "$step, $percent %"
		fi
	done
	[ ! -t 1 ] || printf '\r\033[K'
}

# quietly runs apt-get and shows its progress. Its own output appears only if it fails.
quietly() {
	apt-get -o APT::Status-Fd=3 -o Dpkg::Use-Pty=0 "$@" 3>&1 >"$apt_log" 2>&1 </dev/null | progress && return
	cat "$apt_log" >&2
	return 1
}

# install installs packages, as root. A policy-rc.d that answers 101 ("forbidden by policy") keeps their daemons from being
# started. A preset keeps systemd from starting them at the next boot.
install() {
	export DEBIAN_FRONTEND=noninteractive
	apt_log=$(mktemp)
	if [ -e "$POLICY" ] || [ -L "$POLICY" ]; then
		policy_kept=$(mktemp -u "$POLICY.zero-XXXXXX")
		mv "$POLICY" "$policy_kept"
	fi
	trap restore EXIT
	trap 'exit 130' INT
	trap 'exit 143' TERM
	printf '#!/bin/sh\nexit 101\n' >"$POLICY"
	chmod 755 "$POLICY"
	mkdir -p "${PRESET%/*}"
	printf 'disable %s\n' ssh.service ssh.socket nginx.service redis-server.service iperf3.service mariadb.service prometheus.service haproxy.service >"$PRESET"

	local options=(--yes --quiet --no-remove --no-install-recommends)
	# The lists may be missing (a fresh image) or old (the versions that they name are gone).
	if ! apt-get "${options[@]}" --simulate install "$@" >/dev/null 2>&1; then
		say "fetching the package lists"
		quietly --quiet update || die "apt-get update failed: see above"
	fi
	if ! quietly "${options[@]}" install "$@"; then
		say "trying once more with fresh package lists"
		quietly --quiet update || die "apt-get update failed: see above"
		quietly "${options[@]}" install "$@" || die "could not install $*: see above"
	fi
}

if [ "${1:-}" = --install ]; then # the part that needs root
	shift
	install "$@"
	exit 0
fi

case ${1:-} in
--demo)
	WANTED=("${DEMO[@]}") && shift
	# Go builds without a C compiler, but uses one that it finds.
	! command -v gcc >/dev/null || WANTED+=(libc6-dev:/usr/include/stdlib.h)
	;;
--only) WANTED=() && shift ;;
--more) WANTED+=("${MORE[@]}") && shift ;;
--soak) WANTED+=("${MORE[@]}" "${SOAK[@]}") && shift ;;
esac
check_go
mapfile -t packages < <(missing "$@")
if [ ${#packages[@]} -eq 0 ]; then
	say "nothing is missing"
	exit 0
fi
command -v apt-get >/dev/null || die "missing: ${packages[*]} (names of Debian packages); this machine has no apt-get to install them with"
say "installing the Debian packages ${packages[*]}"
self=$(readlink -f "$0")
if [ "$(id -u)" -eq 0 ]; then
	bash "$self" --install "${packages[@]}"
elif command -v sudo >/dev/null && sudo -n true 2>/dev/null; then
	sudo -n bash "$self" --install "${packages[@]}"
else
	die "installing needs root, and sudo without a password is not to be had. Run this, then try again:
	sudo bash $self --install ${packages[*]}"
fi
mapfile -t packages < <(missing "$@")
[ ${#packages[@]} -eq 0 ] || die "still missing after the installation: ${packages[*]}"
say "done"
