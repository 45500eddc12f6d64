package ctl

import (
	"context"
	"slices"
	"time"

	"github.com/zerokeeper/zero/cli/internal/console"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wire"
)

// commandSource feeds the console from the code of status, "group show", "proxy top" and "proxy sessions".
type commandSource struct {
	*ClientKeepers
	reader fleetReader
	before *digestTables // the previous Count
}

// consoleSource connects with the identity that identify has found.
func (a *app) consoleSource() (*commandSource, error) {
	client, err := NewClientKeepers(Connection{Endpoints: a.keepers, Identity: a.network.Trust})
	if err != nil {
		return nil, err
	}
	a.client = client // Main closes it
	return &commandSource{ClientKeepers: client, reader: fleetReader{
		keepers: a.keepers, recalled: a.network.Recalled, timeout: a.timeout,
		connect:  func() (Keepers, error) { return client, nil },
		progress: func(string, ...any) func() { return func() {} },
	}}, nil
}

// ReadStale implements console.Source.
func (s *commandSource) ReadStale(ctx context.Context, endpoint, name string, in, out any) (time.Duration, error) {
	age := console.UnknownAge
	send := func(ctx context.Context, name string, meta wire.Meta, body []byte) (*wire.Response, error) {
		answer, err := s.client.CallAt(ctx, endpoint, name, meta, body)
		if err == nil {
			if ms, given, err := answer.Meta.Uint(api.MetaAge); given && err == nil {
				age = time.Duration(ms) * time.Millisecond
			}
		}
		return answer, err
	}
	err := exchange(ctx, send, name, wire.Meta{}.With(api.MetaConsistency, "stale"), in, out)
	return age, err
}

// RollCall implements console.Source.
func (s *commandSource) RollCall(ctx context.Context, known []api.Member) (roll console.Roll) {
	members, refusal := s.reader.askMembers(ctx, known)
	noRoute := s.reader.unreachableLeader(ctx, members)
	roll.Judge = func(view *api.ClusterViewAnswer, problem error) []api.Finding {
		if refusal != nil {
			problem = refusal
		}
		if problem != nil {
			findings := statusWithout(members, problem, noRoute).Findings
			for i, f := range findings {
				findings[i].Text = plainWords(f.Text)
			}
			return findings
		}
		return fleetFindings(view, members)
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
func (*commandSource) Refusals(g *api.Group) []string { return refusesFailover(g) }

// Count implements console.Source.
func (s *commandSource) Count(ctx context.Context) (total console.Digests, recent *console.Digests, err error) {
	now, err := s.reader.countedSoFar(ctx, proxyChoice{})
	if err != nil {
		return total, nil, err
	}
	if s.before != nil {
		since := now.clone()
		since.subtract(*s.before)
		recent = new(digestsOf(since.merged("")))
	}
	s.before = &now
	return digestsOf(now.merged("")), recent, nil
}

// clone returns a copy that subtract may change.
func (c *digestTables) clone() digestTables {
	out := digestTables{proxies: c.proxies, tables: slices.Clone(c.tables), silent: slices.Clone(c.silent)}
	for i, table := range out.tables {
		if table != nil {
			out.tables[i] = new(*table)
			out.tables[i].Digests = slices.Clone(table.Digests)
		}
	}
	return out
}

func digestsOf(top topAnswer) console.Digests {
	d := console.Digests{Proxies: len(top.Proxies), Silent: silentOf(top.Silent)}
	for _, digest := range top.Digests {
		d.List = append(d.List, digest.QueryDigest)
	}
	return d
}

func silentOf(proxies []silentProxy) (list []console.Silent) {
	for _, p := range proxies {
		list = append(list, console.Silent(p))
	}
	return list
}

// Sessions implements console.Source.
func (s *commandSource) Sessions(ctx context.Context) (list []console.Session, _ []console.Silent, _ error) {
	sessions, silent, err := s.reader.sessionsOf(ctx, proxyChoice{}, api.ProxySessionsRequest{})
	for _, session := range sessions {
		list = append(list, console.Session(session))
	}
	return list, silentOf(silent), err
}
