package agents

import (
	"strconv"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/complete"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/lookup"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/cli/internal/view"
	"github.com/zerokeeper/zero/transport/api"
)

func logCommand(a *app.App) *cobra.Command {
	var crash uint
	cmd := &cobra.Command{
		Use: "log SERVER", Short: "Show the end of a server's error log, and its last crashes", Args: cobra.ExactArgs(1),
		Long:    "Asks the server's agent. Only operators may, because the log can hold statements and passwords.",
		Example: "  zeroctl agent log db2\n  zeroctl agent log db2 --crash 1",
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := lookup.ServerAddress(cmd.Context(), a, "", &args[0]); err != nil {
				return err
			}
			var answer api.ErrorLogAnswer
			err := a.Conn.Read(cmd.Context(), api.ServerErrorLog, api.AgentRef{Address: args[0]}, &answer)
			switch {
			case err != nil:
				return upgradeFor("show an error log", err)
			case crash > uint(len(answer.Crashes)):
				return exit.BadInputf("--crash %d: the agent of %s has recorded %s", crash, args[0], view.Count(len(answer.Crashes), "crash", "crashes"))
			case crash > 0:
				answer.Log = answer.Crashes[crash-1].Log
			}
			if answer.Log.Problem != "" {
				err = exit.Unhealthyf("the error log could not be read: %s", answer.Log.Problem)
			}
			return a.Printer.Answer(printer.Output{JSON: answer, Err: err, Text: func(t *text.Writer) { logText(t, answer) }})
		},
	}
	cmd.Flags().UintVar(&crash, "crash", 0, "show the log as it was at the crash with this `number`; 1 is the newest")
	complete.Arg(a, cmd, lookup.AgentAddresses)
	return cmd
}

// upgradeFor explains the error of a daemon that does not know a request.
func upgradeFor(what string, err error) error {
	if exit.APICode(err) == api.UnknownRequest {
		return exit.Failedf(api.UpgradeFirst, "the keepers or the agent are too old to %s: upgrade them first", what)
	}
	return err
}

func logText(t *text.Writer, answer api.ErrorLogAnswer) {
	if answer.Log.Source != "" {
		t.Marked(text.Weak, "the end of %s:", answer.Log.Source)
	}
	t.Raw(answer.Log.Text)
	var rows [][]any
	for i, c := range answer.Crashes {
		rows = append(rows, []any{strconv.Itoa(i + 1), text.Clock(c.Time), c.Exit})
	}
	if len(rows) > 0 {
		t.Line("")
		t.Table([]string{"CRASH", "TIME", "EXIT"}, rows)
	}
}
