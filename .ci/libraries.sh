#!/usr/bin/env bash
# Prints the name, version, notices and licence of each library in the programs.
#
#	.ci/libraries.sh VERSION
set -euo pipefail
cd "$(dirname "$0")/.."

{
	echo "go $(go env GOVERSION) $(go env GOROOT)"
	go list -deps -f '{{with .Module}}{{if not .Main}}{{.Path}} {{.Version}} {{.Dir}}{{end}}{{end}}' ./cli/zero* | sort -u
	echo "console $1 cli/internal/console/static/vendor"
} | while read -r library version dir; do
	printf '\n==== %s %s\n\n' "$library" "$version"
	find "$dir/" -maxdepth 1 -type f -iregex '.*/[^/]*\(licen[cs]e\|notice\|copying\)[^/]*' ! -name '*.go' -print0 | sort -z | xargs -0r cat
done
