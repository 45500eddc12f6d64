package optionfiles

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/literal"
)

var (
	optionName = regexp.MustCompile(`^--([\w-]{10,})(?:=|$)`) // shorter names resemble each other by chance
	modifier   = regexp.MustCompile(`^(skip|disable|enable|maximum|autoset)_`)
)

// misspelt reports the unknown options that differ from a known one by a letter or two. Any other may belong to a plugin.
func misspelt(options, known []string, flavor mysql.Flavor) (wrong []string) {
	accepted := func(name string) bool {
		return slices.ContainsFunc(known, func(k string) bool { return k == name || flavor == mysql.MariaDB && strings.HasPrefix(k, name) })
	}
	for _, option := range options {
		found := optionName.FindStringSubmatch(option)
		if found == nil {
			continue
		}
		name := strings.ToLower(strings.ReplaceAll(found[1], "-", "_"))
		if accepted(name) || accepted(modifier.ReplaceAllString(name, "")) {
			continue
		}
		if meant := literal.Closest(name, known); meant != "" {
			wrong = append(wrong, fmt.Sprintf("fail on the unknown option %s (write %s)", name, meant))
		}
	}
	return wrong
}
