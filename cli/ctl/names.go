package ctl

import (
	"context"
	"errors"
	"slices"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/lookup"
	"github.com/zerokeeper/zero/transport/api"
)

// keepAddresses are the commands that set addresses, show stored data, or are about other things than database servers.
var keepAddresses = []string{
	"setup", "join", "invite", "leave", "containers", "config", "import", "trust", "member", "leader", "snapshot", "console", "watch",
	"service", "tunnel", "node", "client", "transfer", "monitor", "section", "debug", "bench", "version",
}

// showNames makes the text of all other commands show servers by name.
func (p *program) showNames(cmd *cobra.Command) {
	for c := cmd; c != nil; c = c.Parent() {
		if slices.Contains(keepAddresses, c.Name()) {
			return
		}
	}
	lookup.ShowNames(cmd.Context(), p.app)
}

// endNames reads the names for a command's error while the client is open, unless the keepers have just failed to answer.
func (p *program) endNames(failure error) {
	silent := errors.Is(failure, api.ErrDeadline) || errors.Is(failure, context.DeadlineExceeded)
	if failure != nil && !silent && exit.Of(failure) != ExitUnreachable {
		p.app.Printer.Named(failure.Error())
	}
	p.app.Printer.ReadNames(nil)
}
