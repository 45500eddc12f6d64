#!/usr/bin/env bash
# Installs the last commit with `go install`, outside of the checkout. Git maps the module's URL to a local repository.
# The programs must report the release and the commit, and switch the primary under writes without an error or a lost row.
set -euo pipefail
cd "$(dirname "$0")/.."

readonly MODULE=github.com/zerokeeper/zero
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
commit=$(git rev-parse HEAD) release=$(.ci/version.sh)
git init --quiet --bare --initial-branch=main "$dir/zero.git"
git -C "$dir/zero.git" fetch --quiet --no-tags "$PWD" HEAD:main
go build -o "$dir/zerodemo" ./jepsen/demo
cd "$dir"

GIT_ALLOW_PROTOCOL=file GIT_CONFIG_COUNT=1 GIT_CONFIG_KEY_0="url.file://$dir/zero.git.insteadOf" GIT_CONFIG_VALUE_0="https://$MODULE" \
	GOGC=400 GOPRIVATE=$MODULE GOBIN=$dir/bin go install "$MODULE/cli/...@main"

for program in zerokeeper zeroproxy zeroagent zeroctl; do
	version=$("bin/$program" --version)
	echo "go-install: $version"
	if [[ $version != *" ${release%+*}+g${commit:0:12}"* ]]; then
		echo "go-install: FAILED: $program does not report the version of commit $commit" >&2
		exit 1
	fi
done
./zerodemo -bin bin -switches 1
