package web

import (
	"context"
	"time"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/connection"
	"github.com/zerokeeper/zero/cli/ctl/internal/groups"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/proxies"
	"github.com/zerokeeper/zero/cli/ctl/internal/status"
	"github.com/zerokeeper/zero/cli/internal/console"
	"github.com/zerokeeper/zero/transport/api"
)

// commandSource feeds the console from the code of status, "group show", "proxy top" and "proxy sessions".
type commandSource struct {
	*connection.Client
	reader connection.Reader
	before *proxies.DigestTables // the previous Count
}

// consoleSource connects with the identity that Conn.Identify has found.
func consoleSource(a *app.App) (*commandSource, error) {
	client, reader, err := a.Conn.ConnectShared()
	if err != nil {
		return nil, err
	}
	return &commandSource{Client: client, reader: reader}, nil
}

// ReadStale implements console.Source.
func (s *commandSource) ReadStale(ctx context.Context, endpoint, name string, in, out any) (time.Duration, error) {
	age, dated, err := s.StaleAt(ctx, endpoint, name, in, out)
	if !dated {
		return console.UnknownAge, err
	}
	return age, err
}

// RollCall implements console.Source.
func (s *commandSource) RollCall(ctx context.Context, known []api.Member) (roll console.Roll) {
	members, refusal := s.reader.AskMembers(ctx, known)
	noRoute := s.reader.UnreachableLeader(ctx, members)
	roll.Judge = func(view *api.ClusterViewAnswer, problem error) []api.Finding {
		if refusal != nil {
			problem = refusal
		}
		if problem != nil {
			findings := status.WithoutLeader(members, problem, noRoute).Findings
			for i, f := range findings {
				findings[i].Text = printer.PlainWords(f.Text)
			}
			return findings
		}
		return status.FleetFindings(view, members)
	}
	for _, m := range members {
		k := console.Keeper{Name: m.Name, Address: m.Endpoint, Version: m.Version, Reachable: m.Reachable, Error: m.Error}
		if m.Reachable {
			k.Ready, k.State, k.Term, k.Applied = m.Status.Ready, m.Status.State, m.Status.Term, m.Status.Index
		}
		roll.Keepers = append(roll.Keepers, k)
	}
	return roll
}

// Refusals implements console.Source.
func (*commandSource) Refusals(g *api.Group) []string { return groups.RefusesFailover(g) }

// Count implements console.Source.
func (s *commandSource) Count(ctx context.Context) (total console.Digests, recent *console.Digests, err error) {
	now, err := proxies.CountedSoFar(ctx, s.reader, proxies.Choice{})
	if err != nil {
		return total, nil, err
	}
	if s.before != nil {
		since := now.Clone()
		since.Subtract(*s.before)
		recent = new(digestsOf(since.Merged("")))
	}
	s.before = &now
	return digestsOf(now.Merged("")), recent, nil
}

func digestsOf(top proxies.TopAnswer) console.Digests {
	d := console.Digests{Proxies: len(top.Proxies), Silent: silentOf(top.Silent)}
	for _, digest := range top.Digests {
		d.List = append(d.List, digest.QueryDigest)
	}
	return d
}

func silentOf(silent []proxies.Silent) (list []console.Silent) {
	for _, p := range silent {
		list = append(list, console.Silent(p))
	}
	return list
}

// Sessions implements console.Source.
func (s *commandSource) Sessions(ctx context.Context) (list []console.Session, _ []console.Silent, _ error) {
	sessions, silent, err := proxies.SessionsOf(ctx, s.reader, proxies.Choice{}, api.ProxySessionsRequest{})
	for _, session := range sessions {
		list = append(list, console.Session(session))
	}
	return list, silentOf(silent), err
}
