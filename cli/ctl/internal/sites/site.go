package sites

import (
	"context"
	"strings"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/command"
	"github.com/zerokeeper/zero/cli/ctl/internal/complete"
	"github.com/zerokeeper/zero/cli/ctl/internal/connection"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/lookup"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/cli/ctl/internal/users"
	"github.com/zerokeeper/zero/cli/internal/view"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
	"github.com/zerokeeper/zero/transport/site"
)

// run is one run of a command about a host group's sites.
type run struct {
	a       *app.App
	yes     bool
	dryRun  bool
	reached site.Reached

	group api.Group // as last read
	plan  site.Plan
}

// Command is "zeroctl site".
func Command(a *app.App) *cobra.Command {
	r := &run{a: a}
	return command.Parent("site", "A second site, and migration from another server",
		r.inviteCommand(), r.followCommand(), r.promoteCommand(), r.returnCommand(), r.showCommand(), r.forgetCommand())
}

// command completes a command whose first argument is a host group. do gets the other arguments.
func (r *run) command(cmd *cobra.Command, do func(context.Context, []string) error) *cobra.Command {
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		for _, address := range append(r.reached.Keepers, r.reached.Proxies...) {
			if err := connection.CheckAddress(address); err != nil {
				return exit.Usagef("--keepers-at and --proxies-at: %w", err)
			}
		}
		r.group.Name = args[0]
		if err := r.read(cmd.Context()); err != nil {
			return err
		}
		return do(cmd.Context(), args[1:])
	}
	complete.Arg(r.a, cmd, lookup.GroupNames)
	return cmd
}

func (r *run) read(ctx context.Context) error {
	g, err := lookup.Group(ctx, r.a, r.group.Name)
	if err == nil {
		r.group = g
	}
	return err
}

// site is the zero value for a group without a source or a second site.
func (r *run) site() api.Site {
	if r.group.Site == nil {
		return api.Site{}
	}
	return *r.group.Site
}

func (r *run) users() users.OfSite { return users.AtSite(r.a, r.group) }

func (r *run) reachedFlags(cmd *cobra.Command) {
	cmd.Flags().StringSliceVar(&r.reached.Keepers, "keepers-at", nil, "`host:port,...` at which the other site reaches these keepers (default: their own addresses)")
	cmd.Flags().StringSliceVar(&r.reached.Proxies, "proxies-at", nil, "`host:port,...` at which the other site reaches these proxies (default: their own addresses)")
}

// result is the JSON answer of all commands but invite.
type result struct {
	HostGroup string    `json:"hostGroup"`
	Plan      site.Plan `json:"plan,omitzero"`
	Site      *api.Site `json:"site"`
}

func (r *run) answer(failure error, show func(*text.Writer)) error {
	return r.a.Printer.Answer(printer.Output{JSON: result{r.group.Name, r.plan, r.group.Site}, Err: failure, Text: show})
}

// report prints the group's state, and what to do next unless the command has failed.
func (r *run) report(failure error, next string) error {
	return r.answer(failure, func(t *text.Writer) {
		s := r.group.Site
		if s == nil {
			t.Line("Host group %s has no source and no second site.", r.group.Name)
			return
		}
		t.Line("%s: %s", r.group.Name, view.SiteLine(s))
		source := "source"
		if s.Writes() && !s.Outside {
			source = "other proxies"
		}
		saved := "saved in"
		if s.Role != api.SiteFrozen { // the file has nothing to do with the lines above it
			saved = "last freeze saved in"
		}
		t.Fields("since", text.Clock(s.Since), source, strings.Join(s.Source, ", "), "other keepers", strings.Join(s.Keepers, ", "),
			"other site", s.OtherRole, "last contact", text.Clock(s.Contact), "problem", printer.PlainWords(s.Problem), "last move failed", s.MoveError,
			"may be lost", s.MayBeLost, "extra writes", s.Extra, saved, s.ExtraFile)
		if failure == nil && next != "" {
			t.Line("%s", next)
		}
	})
}

func (r *run) showCommand() *cobra.Command {
	return r.command(&cobra.Command{
		Use: "show GROUP", Short: "Show a host group's role, its source, and the possible loss", Args: command.OneName,
	}, func(context.Context, []string) error { return r.report(nil, "") })
}

func (r *run) inviteCommand() *cobra.Command {
	cmd := r.command(&cobra.Command{
		Use: "invite GROUP", Short: `Print the "zeroctl site follow" line for a second site`, Args: command.OneName,
		Long: `Run it at the site that has the data. It creates the account and the user zero_site_GROUP,
with which the other site reads this one through the proxies. The printed line works once, and
gives all the group's data to whoever has it.`,
		Example: "  zeroctl site invite orders",
	}, r.invite)
	r.reachedFlags(cmd)
	return cmd
}

func (r *run) invite(ctx context.Context, _ []string) error {
	if err := r.users().CreateReader(ctx); err != nil {
		return err
	}
	var invitation site.Invitation
	if err := r.a.Conn.Write(ctx, 0, api.SiteInvite, site.InviteRequest{HostGroup: r.group.Name, Reached: r.reached}, &invitation); err != nil {
		return err
	}
	line := finding.Zeroctl("site", "follow", r.group.Name, invitation.Keeper, invitation.Token).Shell
	return r.a.Printer.Answer(printer.Output{
		JSON: map[string]string{"hostGroup": r.group.Name, "keeper": invitation.Keeper, "token": invitation.Token, "command": line},
		Text: func(t *text.Writer) {
			t.Line("Run this at the second site, in a fleet of its own with a host group %s:", r.group.Name)
			t.Command("  " + line)
		},
	})
}

func (r *run) forgetCommand() *cobra.Command {
	return r.asking(r.command(&cobra.Command{
		Use: "forget GROUP", Short: "End the tie to the standby or to the former source", Args: command.OneName,
		Long:    "Run it at the main site. Without a second site, it also removes the account and the user\nzero_site_GROUP. No data is deleted at either site.",
		Example: "  zeroctl site forget orders",
	}, r.forget))
}

func (r *run) forget(ctx context.Context, _ []string) error {
	request := site.ForgetRequest{HostGroup: r.group.Name}
	if err := r.agree(ctx, api.SiteForget, request); err != nil {
		return err
	}
	request.Apply = true
	if err := r.apply(ctx, api.SiteForget, request); err != nil {
		return err
	}
	if err := r.reread(ctx); err != nil {
		return err
	}
	return r.report(unfinished(r.users().DropReader(ctx)), "")
}
