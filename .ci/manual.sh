#!/usr/bin/env bash
# Writes the manual as the package installs it: docs/ at the top, and below source/ every other file that a link reaches.
#
#	.ci/manual.sh DIR     a directory that does not exist yet
set -euo pipefail
umask 022
mkdir "$1"
OUT=$(realpath "$1")
cd "$(dirname "$0")/.."

# take copies a file or directory of the tree, and whatever its pages link to.
take() {
	local from=$1 to=$OUT/source/$1 next up links
	[[ $from != docs/* ]] || to=$OUT/${from#docs/}
	if [ -d "$from" ]; then
		for next in "$from"/*; do take "$next"; done
		return
	fi
	[ ! -e "$to" ] || return 0
	install -D -m 644 "$from" "$to"
	[[ $from == *.md ]] || return 0

	if [[ $from == docs/* ]]; then
		up=$(sed -E 's|[^/]+$||; s|[^/]+|\\.\\.|g' <<<"${from#docs/}") # from the page to docs/
		sed -Ei "s|(\]\($up)\.\./|\1source/|g" "$to"
	else
		sed -Ei 's|(\]\((\.\./)*)docs/|\1../|g' "$to"
	fi
	links=$(grep -oP '\]\(\K[^)#:\s]+(?=[)#])' "$from") || return 0 # a page without links
	for next in $(cd "$(dirname "$from")" && xargs realpath -m --relative-to="$OLDPWD" <<<"$links"); do
		[[ $next == docs/* ]] || take "$next"
	done
}

take docs
