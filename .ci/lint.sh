#!/usr/bin/env bash
# The checks that run nothing of zero: form, vet, staticcheck, switches over enums, actions hidden in conditions, module files, shell syntax. All are run, even after a failure.
#
#	.ci/lint.sh          the ordinary build and the main module
#	.ci/lint.sh more     the builds with tags, the modules of tools and peers, compose.yaml and the workflow
#	.ci/lint.sh cross    zeroctl for other systems
set -uo pipefail
cd "$(dirname "$0")/.." || exit 1

failed=0
check() {
	local what=$1 begin=$SECONDS
	shift
	if "$@"; then
		printf 'lint: %-24s ok (%d s)\n' "$what" $((SECONDS - begin))
	else
		printf 'lint: %-24s FAILED\n' "$what"
		failed=1
	fi
}

formatted() {
	local files
	files=$(gofmt -l .ci agent cli cluster fsm jepsen proxy transport) || return 1
	[ -z "$files" ] && return 0
	printf 'not formatted (make fmt does it):\n%s\n' "$files"
	return 1
}
# vet_tagged checks the packages whose files depend on one of the tags.
vet_tagged() {
	local packages
	mapfile -t packages < <(grep -rlE --include='*.go' "^//go:build .*\\b(${1//,/|})\\b" ./agent ./cli ./cluster ./fsm ./jepsen ./proxy ./transport | xargs dirname | sort -u)
	[ ${#packages[@]} -gt 0 ] && go vet -tags "$1" "${packages[@]}"
}
# cross compiles and links zeroctl for another system. Nobody runs the result, so the compiler optimises nothing.
cross() { CGO_ENABLED=0 GOOS=$1 GOARCH=$2 go build -gcflags='all=-N -l -dwarf=false' -ldflags='-s -w' -o /dev/null ./cli/zeroctl; }
# exhaustive finds a switch that forgets a value of an enum. api.Code is no enum, because a newer peer may send any code.
exhaustive() { bin/tools/exhaustive -d -typeignore '/api\.Code$|/token\.|^(syscall|reflect|time|io/fs)\.' ./...; }
module_tidy() { (cd "$1" && go mod tidy -diff); }
shell_syntax() {
	local script
	for script in .ci/run .ci/*.sh cli/deploy/scripts/*; do bash -n "$script" || return 1; done
}

if [ "${1:-}" = cross ]; then
	check 'zeroctl for macOS' cross darwin arm64
	check 'zeroctl for Windows' cross windows amd64
elif [ "${1:-}" = more ]; then
	for tags in nohold nolease nodigest,nomarker control,faultpoint; do check "go vet -tags $tags" vet_tagged $tags; done
	check 'go mod tidy (tools)' module_tidy jepsen/tools
	check 'go mod tidy (peers)' module_tidy jepsen/peers
	check 'go mod tidy (frp)' module_tidy jepsen/peers/frp
	check 'go mod tidy (s3)' module_tidy jepsen/peers/s3
	check 'go mod tidy (probe)' module_tidy jepsen/peers/probe
	check 'go mod tidy (feed)' module_tidy jepsen/peers/feed
	check 'go mod tidy (gorm)' module_tidy jepsen/peers/gorm
	check compose.yaml bin/docker-compose config --quiet
	check actionlint bin/actionlint .github/workflows/*
else
	check gofmt formatted
	check 'go vet' go vet ./...
	check staticcheck bin/tools/staticcheck ./...
	check exhaustive exhaustive
	check 'one action a line' go test -count=1 -run '^TestOneActionALine$' ./jepsen
	check 'go mod tidy' go mod tidy -diff
	check 'bash -n' shell_syntax
fi
exit $failed
