package proxies

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/command"
	"github.com/zerokeeper/zero/cli/ctl/internal/connection"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/cli/internal/view"
	"github.com/zerokeeper/zero/transport/api"
)

// Session is a session with its place.
type Session struct {
	Cluster string `json:"cluster"`
	Proxy   string `json:"proxy"`
	api.ClientSession
}

func sessionsCommand(a *app.App) *cobra.Command {
	var choice Choice
	var match api.ProxySessionsRequest
	var active, pinned, full bool
	var longer time.Duration
	cmd := &cobra.Command{
		Use: "sessions", Short: "List the clients' sessions", Args: cobra.NoArgs,
		Long: `Lists the sessions of the proxies, idle ones last. A session is in the state login, running,
waiting (for a switch, a server or the pool), transaction (idle within one) or idle. If a
proxy does not answer, the command names it and exits with 5. While sessions wait for a lock,
the state says for whom, and a second table shows the holders, also those that use no proxy.`,
		Example: "  zeroctl proxy sessions --active --longer-than 5s",
		RunE: func(cmd *cobra.Command, _ []string) error {
			list, silent, err := SessionsOf(cmd.Context(), a.Conn.Reader(), choice, match)
			if err != nil {
				return err
			}
			locks := locksOf(cmd.Context(), a, match.HostGroup)
			list = slices.DeleteFunc(list, func(s Session) bool {
				harmless := s.State == "idle" && view.SessionLock(locks.Holders, s.ClientSession) == ""
				return active && harmless || pinned && s.Pinned == "" || s.ForMS >= 0 && s.ForMS < longer.Milliseconds()
			})
			answer := map[string]any{"sessions": list, "unanswered": silent}
			if len(locks.Holders) > 0 {
				answer["locks"] = locks
			}
			return a.Printer.Answer(printer.Output{JSON: answer, Err: incomplete(silent), Text: func(t *text.Writer) {
				sessionTable(t, list, locks.Holders, full)
				lockTable(t, locks)
			}})
		},
	}
	choice.declare(cmd)
	cmd.Flags().StringVar(&match.HostGroup, "group", "", "only this host group")
	cmd.Flags().StringVar(&match.User, "user", "", "only this user")
	cmd.Flags().BoolVar(&active, "active", false, "leave out sessions that are idle outside a transaction")
	cmd.Flags().BoolVar(&pinned, "pinned", false, "only sessions that cannot return their connection to the pool")
	cmd.Flags().DurationVar(&longer, "longer-than", 0, "only sessions in their state for this long")
	cmd.Flags().BoolVar(&full, "full", false, "do not shorten statements")
	cmd.AddCommand(sessionKillCommand(a))
	return cmd
}

// SessionsOf lists the matching sessions of the chosen proxies, and the proxies that did not answer.
func SessionsOf(ctx context.Context, fr connection.Reader, choice Choice, match api.ProxySessionsRequest) ([]Session, []Silent, error) {
	proxies, err := chosenProxies(ctx, fr, choice)
	if err != nil {
		return nil, nil, err
	}
	answers, silent, err := askEach(ctx, fr, proxies, func(key string, read pageReader) (*[]api.ClientSession, error) {
		var all []api.ClientSession
		r := match
		for r.Proxy = key; ; {
			var page api.ProxySessionsAnswer
			if err := read(api.ProxySessions, r, &page); err != nil {
				return nil, err
			}
			if page.Unanswered != "" {
				return nil, errors.New(page.Unanswered)
			}
			if all, r.After = append(all, page.Sessions...), page.Next; r.After == 0 {
				return &all, nil
			}
		}
	})
	list := []Session{}
	for i, sessions := range answers {
		if sessions == nil {
			continue
		}
		for _, s := range *sessions {
			list = append(list, Session{proxies[i].Cluster, proxies[i].ID, s})
		}
	}
	slices.SortStableFunc(list, func(x, y Session) int {
		return cmp.Or(cmp.Compare(text.YesNo(x.State == "idle"), text.YesNo(y.State == "idle")), cmp.Compare(y.ForMS, x.ForMS))
	})
	return list, silent, err
}

func sessionTable(t *text.Writer, list []Session, holders []api.LockHolder, full bool) {
	rows := make([][]any, len(list))
	for i, s := range list {
		var since, server string
		if s.ForMS >= 0 {
			since = view.Millis(float64(s.ForMS))
		}
		if s.Server != "" {
			server = fmt.Sprintf("%s #%d", s.Server, s.Thread)
		}
		state := text.Cell{Text: s.State}
		if lock := view.SessionLock(holders, s.ClientSession); lock != "" {
			state = text.Cell{Text: s.State + ", " + lock, Style: text.Bad}
		}
		rows[i] = []any{s.ID, s.Proxy, s.User, s.Client, s.Database, state, since, server, s.Pinned, shortened(s.Statement, full)}
	}
	t.Table([]string{"ID", "PROXY", "USER", "CLIENT", "DATABASE", "STATE", "FOR", "SERVER", "PINNED", "STATEMENT"}, rows)
}

func sessionKillCommand(a *app.App) *cobra.Command {
	var choice Choice
	var r api.ProxySessionKillRequest
	cmd := &cobra.Command{
		Use: "kill ID --reason TEXT", Short: "End a session, or only its statement", Args: cobra.ExactArgs(1),
		Long: `Ends the session with that ID, and rolls back its transaction. With --query only the running
statement ends. A commit that waits for a replica is never interrupted.`,
		Example: "  zeroctl proxy sessions kill 1893452811 --reason \"blocks the migration\"",
		RunE: func(cmd *cobra.Command, args []string) error {
			id, err := strconv.ParseUint(args[0], 10, 32)
			if err != nil || id == 0 || r.Reason == "" {
				return exit.Usagef("give an ID from `zeroctl proxy sessions`, and a --reason that is not empty")
			}
			r.ID = uint32(id)
			return killSession(cmd.Context(), a, choice, r)
		},
	}
	choice.declare(cmd)
	cmd.Flags().BoolVar(&r.Query, "query", false, "end only the running statement")
	cmd.Flags().StringVar(&r.Reason, "reason", "", "reason to record")
	command.Require(cmd, "reason")
	return cmd
}

func killSession(ctx context.Context, a *app.App, choice Choice, r api.ProxySessionKillRequest) error {
	found, silent, err := SessionsOf(ctx, a.Conn.Reader(), choice, api.ProxySessionsRequest{ID: r.ID})
	switch {
	case err != nil:
		return err
	case len(found) > 1:
		return exit.BadInputf("proxies %s and %s both have a session %d: choose one with --proxy", found[0].Proxy, found[1].Proxy, r.ID)
	case len(found) == 0 && len(silent) > 0:
		return exit.Failedf(api.Common, "session %d was not found, and nothing was killed: %v", r.ID, incomplete(silent))
	case len(found) == 0:
		return exit.BadInputf("no proxy has a session %d: `zeroctl proxy sessions` lists them", r.ID)
	}
	s := found[0]
	r.Proxy, r.User = s.Cluster+"/"+s.Proxy, s.User
	var answer api.ProxySessionKillAnswer
	if err := a.Conn.Write(ctx, 0, api.ProxySessionKill, r, &answer); err != nil {
		return err
	}
	result := "killed"
	if r.Query {
		result = "interrupted"
	}
	v := printer.Output{
		JSON: map[string]any{"session": s, "result": result},
		Text: func(t *text.Writer) { t.Line("session %d of %s on proxy %s %s", s.ID, s.User, s.Proxy, result) },
	}
	if answer.Running != "" {
		v.Err = exit.Unhealthyf("the server may still run its statement: %s", answer.Running)
	}
	return a.Printer.Answer(v)
}
