#!/usr/bin/env bash
# Prints a program's man page, made of the help of all its commands.
#
#	.ci/manpage.sh PROGRAM SUMMARY VERSION DATE
set -euo pipefail
program=$1 name=${1##*/}

# page prints the help of a command and of those below it. The flags that all share appear only at the top.
page() {
	local next help=("$@" --help)
	[ "$name $#" != "zeroctl 0" ] || help=(help all)
	"$program" "${help[@]}" | sed -e 's/\\/\\e/g' -e 's/-/\\-/g' -e "s/'/\\\\(aq/g" | awk '
		/^Global Flags:|^Use ".*for more information/ { over = 1 }
		over { next }
		/^$/ { print ".PP"; next }
		/^[A-Z][A-Za-z, ]*:$/ { print "\\fB" $0 "\\fR"; literal = /^(Usage|Examples|Aliases):/; next }
		!/^ / { print "\\&" $0; next }
		{ sub(/^ +/, "") }
		!literal && match($0, /  +/) { print ".TP\n\\fB" substr($0, 1, RSTART - 1) "\\fR\n\\&" substr($0, RSTART + RLENGTH); next }
		{ print ".RS 2\n\\&" $0 "\n.RE" }'
	for next in $("$program" __completeNoDesc help "$@" '' 2>/dev/null | grep -vxE ':.*|help|completion|all'); do
		echo ".SS \"$name ${*:+$* }$next\""
		page "$@" "$next"
	done
}

printf '%s\n' ".TH ${name^^} 1 $4 \"zero $3\"" .nh '.ad l' '.SH NAME' "$name \\- $2" '.SH DESCRIPTION'
page
printf '%s\n' '.SH FILES' .TP "/etc/zero/$name.yaml" 'The settings. Each key is the name of a flag.' '.SH SEE ALSO' 'The manual begins at /usr/share/doc/zero/README.md.'
