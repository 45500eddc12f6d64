#!/usr/bin/env bash
# Puts a program into bin: conda-forge's if micromamba is on the PATH, and otherwise that of the PATH.
# Does nothing, quickly and without a network, when it is there.
#
#	.ci/program.sh NAME PACKAGE=VERSION
set -euo pipefail
cd "$(dirname "$0")/.."
readonly name=$1 package=$2

[ ! -x "bin/$name" ] || exit 0
mkdir -p bin
if command -v micromamba >/dev/null; then
	work=$(mktemp -d "$PWD/bin/$name.XXXXXX")
	trap 'rm -rf "$work"' EXIT
	micromamba create --quiet --yes --prefix "$work/conda" --override-channels --channel conda-forge --no-deps "$package"
	mv -f "$(realpath "$work/conda/bin/$name")" "bin/$name"
elif found=$(PATH=$PATH:/usr/libexec/docker/cli-plugins command -v "$name"); then
	ln -sf "$found" "bin/$name"
else
	echo "$name: the tests need $name or micromamba on the PATH. Install one of them." >&2
	exit 1
fi
