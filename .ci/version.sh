#!/usr/bin/env bash
# Prints the version of this tree, such as 0.4.0-dev+1650.g0123abcd: the release that cli/daemon/version.go names, the number
# of commits, and the last commit. That number sorts a later package higher. Outside a git checkout it prints the release alone.
set -euo pipefail
cd "$(dirname "$0")/.."

version=$(sed -nE 's/^const release = "(.*)"$/\1/p' cli/daemon/version.go)
if [ -e .git ] && commits=$(git rev-list --count HEAD); then
	version+=+$commits.g$(git describe --always --exclude '*' --dirty=.dirty)
fi
echo "$version"
