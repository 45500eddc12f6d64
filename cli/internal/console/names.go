package console

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/transport/api"
)

// names maps the servers' addresses to their agents' names. Pages show the names. Commands and JSON keep the addresses.
type names map[string]string

// namesOf leaves out a name that two servers share, because it would not tell them apart.
func namesOf(agents []api.Agent) names {
	uses, n := map[string]int{}, names{}
	for _, a := range agents {
		uses[a.ID]++
	}
	for _, a := range agents {
		if uses[a.ID] == 1 && a.ID != "" {
			n[a.Address] = a.ID
		}
	}
	return n
}

// of returns a server's name, or else its address.
func (n names) of(address string) string { return cmp.Or(n[address], address) }

var (
	// addressInText also takes in a command in backticks, and what precedes an address in a network's or a server's own error.
	// Such a match equals no address, so it stays as it is.
	addressInText = regexp.MustCompile("`[^`]*`|" + `(tcp |->|@|//|')?(\[[0-9A-Fa-f:.]+\]|\w[\w.-]*):\d+`)
	wordInText    = regexp.MustCompile(`\w([\w.:-]*\w)?`)
)

// in replaces the addresses in a message. A message that has the name already, as in "db2 (10.0.0.2:3306)", keeps the address.
func (n names) in(text string) string {
	return addressInText.ReplaceAllStringFunc(text, func(address string) string {
		if name := n[address]; name != "" && !slices.Contains(wordInText.FindAllString(text, -1), name) {
			return name
		}
		return address
	})
}

// runbook is the address of a finding's row in the published manual.
func runbook(anchor string) string {
	_, kind, _ := strings.Cut(anchor, "#")
	return "https://github.com/zerokeeper/zero/blob/HEAD/docs/runbook.md#" + kind
}
