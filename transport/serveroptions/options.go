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

// Cut splits an option at its first "=" or space. The name has underscores, and neither "--" nor "loose_". An argument without
// "--" is a value or a short option, and has no name.
func Cut(option string) (name, value string, valued bool) {
	name, dashed := strings.CutPrefix(option, "--")
	if !dashed {
		return "", "", false
	}
	if at := strings.IndexAny(name, "= "); at >= 0 {
		name, value, valued = name[:at], name[at+1:], true
	}
	return strings.TrimPrefix(strings.ReplaceAll(name, "-", "_"), "loose_"), value, valued
}
