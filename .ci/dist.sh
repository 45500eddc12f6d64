#!/usr/bin/env bash
# Fills bin/dist from the programs in bin/static. SHA256SUMS is written last, so a failed run leaves none.
#
#	.ci/dist.sh VERSION ARCH …
set -euo pipefail
cd "$(dirname "$0")/.."
umask 022
readonly version=$1 OUT=bin/dist WORK=bin/_dist

if [ -z "${SOURCE_DATE_EPOCH:-}" ]; then
	SOURCE_DATE_EPOCH=$(if [ -e .git ]; then git log -1 --format=%ct; else date +%s; fi)
fi
export SOURCE_DATE_EPOCH
rm -rf $OUT $WORK
mkdir -p $OUT $WORK
trap 'rm -rf $WORK' EXIT

.ci/package.sh "$@"

# nfpm writes no plain archive. Taking /usr from the .deb avoids a second list of files.
for arch in "${@:2}"; do
	name=zero_${version}_linux_$arch
	dpkg-deb --extract $OUT/zero_*_"$arch".deb $WORK
	install -D -m 644 LICENSE $WORK/usr/share/licenses/zero/LICENSE
	mv $WORK/usr "$WORK/$name"
	tar -C $WORK --sort=name --owner=0 --group=0 --numeric-owner --mtime="@$SOURCE_DATE_EPOCH" -c "$name" | gzip -n >"$OUT/$name.tar.gz"
done

bin/helm package cli/deploy/helm/zero --destination $OUT

(cd $OUT && sha256sum zero*) | tee $WORK/SHA256SUMS
mv $WORK/SHA256SUMS $OUT
