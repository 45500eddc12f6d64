#!/usr/bin/env bash
# Builds the image from bin/static, as a docker-archive. buildah gets a store in bin/, which is removed at the end.
#
#	.ci/image.sh VERSION ARCH BASE NAME:TAG FILE
set -euo pipefail
cd "$(dirname "$0")/.."
readonly version=$1 arch=$2 base=$3 name=$4 file=$5

command -v buildah >/dev/null || .ci/deps.sh --only buildah:buildah uidmap:newuidmap
work=$(mktemp -d "$PWD/bin/_buildah.XXXXXX")
export TMPDIR=$work XDG_DATA_HOME=$work
buildah=(buildah --root "$work/root" --runroot "$work/run" --storage-driver vfs)
if [ "$(id -u)" -eq 0 ]; then
	# No option moves root's cache of layer digests, so a private mount covers its directory.
	readonly CACHE=/var/lib/containers
	made=$(mkdir -pv $CACHE)
	trap 'rm -rf "$work"; [ -z "$made" ] || rmdir --ignore-fail-on-non-empty $CACHE' EXIT
	buildah=(unshare --mount sh -ec 'mount -t tmpfs cache "$0"; exec "$@"' $CACHE "${buildah[@]}")
else
	trap '"${buildah[@]}" unshare rm -rf "$work/root"; rm -rf "$work"' EXIT # some files belong to subordinate ids
fi

"${buildah[@]}" build --quiet --isolation chroot --cni-config-dir "$work/cni" --format docker --file cli/deploy/Containerfile --platform "linux/$arch" \
	--build-arg PROGRAMS=prebuilt --build-arg "BASE=$base" --build-arg "VERSION=$version" ${SOURCE_DATE_EPOCH:+--timestamp "$SOURCE_DATE_EPOCH"} \
	--tag "docker-archive:$work/image.tar:$name" bin/static >/dev/null
mv "$work/image.tar" "$file"
echo "image: $file has $name for linux/$arch"
