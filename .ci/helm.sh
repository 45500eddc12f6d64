#!/usr/bin/env bash
# Puts Helm into bin/helm: conda-forge's if micromamba is on the PATH, and otherwise the helm of the PATH.
# Does nothing, quickly and without a network, when it is there.
set -euo pipefail
cd "$(dirname "$0")/.."

[ ! -x bin/helm ] || exit 0
mkdir -p bin
if command -v micromamba >/dev/null; then
	work=$(mktemp -d "$PWD/bin/helm.XXXXXX")
	trap 'rm -rf "$work"' EXIT
	micromamba create --quiet --yes --prefix "$work/conda" --override-channels --channel conda-forge --no-deps kubernetes-helm=4.2.0
	mv -f "$work/conda/bin/helm" bin/helm
elif helm=$(command -v helm); then
	ln -sf "$helm" bin/helm
else
	echo "helm: the chart's tests need helm or micromamba on the PATH. Install one of them." >&2
	exit 1
fi
