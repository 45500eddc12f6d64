package groups

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/command"
	"github.com/zerokeeper/zero/cli/ctl/internal/complete"
	"github.com/zerokeeper/zero/cli/ctl/internal/describe"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/lookup"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/transport/api"
)

// thawTime extends --timeout for the wait until leases expire.
const thawTime = 5 * time.Second

// thawCommand lets an operator name the primary of a group that a restore froze (R25).
func thawCommand(a *app.App) *cobra.Command {
	request := api.GroupThawRequest{}
	cmd := &cobra.Command{
		Use: "thaw GROUP --primary SERVER [--reason TEXT --yes]", Short: "Name the primary of a frozen host group", Args: cobra.ExactArgs(1),
		Long: `A restore or recovery of the keepers freezes every host group. A frozen group takes no
writes until all its agents have reported the primary. The keepers then thaw the group
automatically, usually within three seconds.

If an agent is permanently gone or the agents disagree, an operator must name the
primary. thaw shows each agent's report and the objections to the named server. With
--yes it thaws the group. Writes that another server accepted as primary in the meantime
are then lost. The named server must not be a replica.

If the primary is lost too, name it anyway: this changes no data. thaw shows the
position of each replica. Then promote the most advanced replica with "zeroctl
failover GROUP --policy available".`,
		Example: `  zeroctl group thaw orders --primary 10.0.1.1:3306
  zeroctl group thaw orders --primary 10.0.1.1:3306 --reason "db3 burned" --yes`,
		RunE: func(cmd *cobra.Command, args []string) error {
			request.HostGroup = args[0]
			return thaw(cmd.Context(), a, request)
		},
	}
	flags := cmd.Flags()
	flags.StringVar(&request.Primary, "primary", "", "`server` that is the primary: its name, address or index")
	flags.StringVar(&request.Reason, "reason", "", "reason to record; required with --yes")
	flags.BoolVar(&request.Apply, "yes", false, "thaw the group")
	command.Require(cmd, "primary")
	complete.Server(a, cmd, "primary")
	complete.Arg(a, cmd, lookup.GroupNames)
	return cmd
}

func thaw(ctx context.Context, a *app.App, request api.GroupThawRequest) error {
	switch {
	case request.Primary == "":
		return exit.Usagef("--primary is empty: name a server")
	case request.Apply && request.Reason == "":
		return exit.Usagef("--reason is missing: say why, it is kept")
	}
	if err := lookup.ServerAddress(ctx, a, request.HostGroup, &request.Primary); err != nil {
		return err
	}
	var answer api.GroupThawAnswer
	if err := a.Conn.Write(ctx, thawTime, api.GroupThaw, request, &answer); err != nil {
		return err
	}
	return a.Printer.Answer(printer.Output{JSON: answer, Text: func(t *text.Writer) { thawText(t, request, answer) }})
}

func thawText(t *text.Writer, request api.GroupThawRequest, answer api.GroupThawAnswer) {
	t.Fields("group", request.HostGroup, "frozen", answer.Frozen)
	for i, w := range answer.Waits {
		if i == 0 {
			t.Title("THE KEEPERS WAIT FOR")
		}
		t.Line("%s", w)
	}
	if len(answer.Agents) > 0 {
		var sets []string
		for _, w := range answer.Agents {
			sets = append(sets, w.Has)
		}
		common, rows := describe.CommonOf(sets...), make([][]any, 0, len(answer.Agents))
		for _, w := range answer.Agents {
			has := text.Cell{Text: common.Cell(w.Has), Style: text.Plain}
			if w.Most {
				has = text.Cell{Text: common.Cell(w.Has) + " (most)", Style: text.Good}
			}
			rows = append(rows, []any{w.Address, has, w.Says})
		}
		t.Title("WHAT THE AGENTS KNOW")
		t.Table([]string{"SERVER", "HAS", "SAYS"}, rows)
		common.Explain(t)
	}
	for i, w := range answer.Warnings {
		if i == 0 {
			t.Title("WHAT SPEAKS AGAINST " + request.Primary)
		}
		t.Marked(text.Bad, "! %s", w)
	}
	t.Line("")
	if answer.Done {
		t.Marked(text.Good, "thawed   %s is the primary of %s", request.Primary, request.HostGroup)
	} else {
		t.Line("Nothing was changed. With --reason and --yes %s becomes the primary of %s.", request.Primary, request.HostGroup)
	}
	if answer.Next != "" {
		t.Line("After that: %s.", answer.Next)
	}
}

// frozenText warns that a group is frozen and lists the reports that it waits for.
func frozenText(t *text.Writer, g api.Group) {
	if g.Thawed != "" {
		t.Fields("thawed", g.Thawed)
	}
	if g.Frozen == "" {
		return
	}
	t.Line("")
	t.Marked(text.Bad, "! FROZEN: nobody may write to it. %s", g.Frozen)
	for _, w := range g.Waits {
		t.Marked(text.Bad, "! waits for %s", w)
	}
	for _, d := range g.Datasources {
		if d.Says != "" {
			t.Line("  %s: %s", d.Address, d.Says)
		}
	}
	t.Line("  An operator who knows the primary can decide: zeroctl group thaw %s --primary ADDRESS", g.Name)
}
