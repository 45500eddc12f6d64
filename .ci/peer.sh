#!/usr/bin/env bash
# Builds the tools that a module of jepsen/peers names, once for each machine, and links them into bin/peers.
#
#	.ci/peer.sh MODULE [BUILD FLAG …]
set -euo pipefail
cd "$(dirname "$0")/.."

readonly module=jepsen/peers/$1
recipe="$* $(go version) $(cat "$module"/go.{mod,sum} | sha256sum)"
kept=$(.ci/cached.sh "peer-$1" "$recipe" bash -c '"$@" tool' build go build -C "$module" "${@:2}" -o)
mkdir -p bin/peers
ln -sf "$kept"/* bin/peers/
