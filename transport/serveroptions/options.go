package serveroptions

import (
	"regexp"
	"strings"
)

// start matches the beginning of an option. The server quotes no value, so a value with " --word" reads as two options.
var start = regexp.MustCompile(`(?:^|\s)--\w`)

// Split returns the options as arguments of a command line, such as "--init-connect=SET NAMES utf8mb4". It drops the heading.
func Split(printed string) (options []string) {
	starts := start.FindAllStringIndex(printed, -1)
	for i, at := range starts {
		end := len(printed)
		if i+1 < len(starts) {
			end = starts[i+1][0]
		}
		options = append(options, strings.TrimSpace(printed[at[0]:end]))
	}
	return options
}

// Cut splits an option at its first "=" or space. The name has underscores, and neither "--" nor "loose_".
func Cut(option string) (name, value string, valued bool) {
	name = option
	if at := strings.IndexAny(option, "= "); at >= 0 {
		name, value, valued = option[:at], option[at+1:], true
	}
	name = strings.ReplaceAll(name, "-", "_")
	return strings.TrimPrefix(strings.TrimPrefix(name, "__"), "loose_"), value, valued
}
