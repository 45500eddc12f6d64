#!/usr/bin/env bash
# Adds to the programs in bin/static what else cli/deploy/Containerfile copies.
#
#	[CA_BUNDLE=FILE] .ci/image-context.sh VERSION
set -euo pipefail
cd "$(dirname "$0")/.."
umask 022

readonly DIR=bin/static MOZILLA=/usr/share/ca-certificates/mozilla
readonly DOC=$DIR/files/usr/share/doc/zero
# Go reads the first bundle that it finds. It tries this name after Debian's and Red Hat's, so such a base's own bundle wins.
readonly BUNDLE=$DIR/files/etc/ssl/ca-bundle.pem

rm -rf $DIR/{files,state}
mkdir -p $DIR/files/{etc/{ssl,zero},tmp,var/{lib,tmp}} $DIR/state/zero $DOC
chmod 1777 $DIR/files/{tmp,var/tmp}
chmod 755 $DIR/*/zero?* # under a strict umask, user 1000 could not run them
install -m 644 LICENSE cli/deploy/copyright $DOC
.ci/libraries.sh "$1" | gzip -9n >$DOC/libraries.gz

# The machine's own bundle is no default, because it includes the private CAs that this machine trusts.
if [ -n "${CA_BUNDLE:-}" ]; then
	install -m 644 "$CA_BUNDLE" $BUNDLE
elif [ -d $MOZILLA ]; then
	awk 1 $MOZILLA/*.crt >$BUNDLE
	echo "/etc/ssl/ca-bundle.pem has Mozilla's root certificates, under the MPL 2.0: https://mozilla.org/MPL/2.0/" >$DOC/ca-bundle
fi
if ! grep -qs 'BEGIN CERTIFICATE' $BUNDLE; then
	echo "image: ${CA_BUNDLE:-$MOZILLA} has no certificate: install Debian's ca-certificates, or name a PEM file in CA_BUNDLE" >&2
	exit 1
fi
