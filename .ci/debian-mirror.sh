#!/usr/bin/env bash
# Prints the Debian mirror that this machine's apt sources name. apt reads the sources, in the one-line and the deb822 form.
# The label of a source's Release file tells Debian's archive from the security archive and from other vendors.
set -euo pipefail

# mirror prints the first such source that apt has lists of. Its arguments are apt's options.
mirror() { apt-get "$@" indextargets --format '$(REPO_URI)' 'Label: Debian' 'Identifier: Packages' | sed -n 1p; }

uri=$(mirror)
if [ -z "$uri" ]; then
	# A fresh image has no lists. Private lists need no root.
	lists=$(mktemp -d)
	trap 'rm -rf "$lists"' EXIT
	mkdir "$lists/partial"
	private=(-o "Dir::State::Lists=$lists" -o "Dir::Cache=$lists" -o APT::Sandbox::User=root)
	apt-get "${private[@]}" --quiet update >&2 || echo "debian-mirror: a source failed; looking among the others" >&2
	uri=$(mirror "${private[@]}")
fi
if [ -z "$uri" ]; then
	echo "debian-mirror: no source of apt is a reachable Debian mirror. Add one to /etc/apt/sources.list.d." >&2
	exit 1
fi
echo "$uri"
