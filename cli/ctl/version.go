package ctl

import (
	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/ctl/internal/connection"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/cli/daemon"
	"github.com/zerokeeper/zero/cli/daemon/settings"
)

// versionCommand is "zeroctl version".
func (p *program) versionCommand() *cobra.Command {
	return &cobra.Command{
		Use: "version", Short: "Show the version of zeroctl and, with --keepers, of the keepers", Args: cobra.NoArgs,
		Example: "  zeroctl version\n  zeroctl version --keepers k1:7001,k2:7001,k3:7001",
		RunE: func(cmd *cobra.Command, _ []string) error {
			build := daemon.ThisBuild()
			answer := map[string]any{"zeroctl": build}
			var nodes []connection.Node
			if p.settings.Source("keepers") != settings.FromDefault {
				done := p.app.Printer.Progress("asking the keepers")
				defer done()
				var err error
				if nodes, err = p.app.Conn.Reader().AskNodes(cmd.Context(), p.app.Conn.Endpoints); err != nil {
					return err
				}
				done()
				answer["keepers"] = nodes
			}
			return p.app.Printer.Answer(printer.Output{JSON: answer, Err: connection.NoneReachable(nodes), Text: func(t *text.Writer) {
				t.Line("zeroctl %s", build)
				for _, n := range nodes {
					if !n.Reachable {
						t.Line("keeper %s: %s", n.Endpoint, n.Error)
						continue
					}
					t.Line("keeper %s (%s): %s", n.Status.Name, n.Endpoint, n.Status.Version)
				}
			}})
		},
	}
}
