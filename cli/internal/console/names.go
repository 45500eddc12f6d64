package console

import (
	"strings"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/naming"
)

// names are shown on the pages. Commands and JSON keep the addresses.
type names naming.Servers

func namesOf(agents []api.Agent, groups []api.Group) names { return names(naming.New(agents, groups)) }

func (n names) of(address string) string { return naming.Servers(n).Of(address) }

func (n names) in(text string) string { return naming.Servers(n).In(text) }

// runbook is the address of a finding's row in the published manual.
func runbook(anchor string) string {
	_, kind, _ := strings.Cut(anchor, "#")
	return "https://github.com/zerokeeper/zero/blob/HEAD/docs/runbook.md#" + kind
}
