package console

import (
	"cmp"
	"context"
	"slices"

	"github.com/zerokeeper/zero/cli/internal/view"
	"github.com/zerokeeper/zero/transport/api"
)

// How many statements and sessions the page lists.
const (
	maxDigests      = 25
	maxListSessions = 100
)

// Queries is the page of statements and sessions.
type Queries struct {
	Sort     string                `json:"sort"`
	WindowMS int64                 `json:"windowMs,omitempty" doc:"how long the recent digests were counted"`
	TotalUS  uint64                `json:"totalUs" doc:"the time of all digests that match, listed or not"`
	Digests  List[api.QueryDigest] `json:"digests"`
	Sessions List[Session]         `json:"sessions" doc:"idle ones last"`
	Matching int                   `json:"matchingSessions"`
	Silent   []Silent              `json:"unanswered" doc:"the proxies that are missing from digests or sessions"`
	Locks    List[api.LockHolder]  `json:"locks" doc:"the sessions that others wait for"`
}

// Holder names the holder of a lock.
func (*Queries) Holder(h api.LockHolder) string { return view.LockHolder(h) }

// Waiters counts those who wait for a holder.
func (*Queries) Waiters(h api.LockHolder) string { return view.LockWaiters(h) }

// Lock says whom a session waits for, or how many it blocks.
func (p *Queries) Lock(s Session) string { return view.SessionLock(p.Locks.Items, s.ClientSession) }

func loadQueries(r *request) (*Queries, error) {
	p := &Queries{Sort: cmp.Or(r.query.Get("sort"), "time"), Silent: []Silent{}}
	group, user, span, order := r.query.Get("group"), r.query.Get("user"), cmp.Or(r.query.Get("span"), "total"), view.DigestOrder(p.Sort)
	if order == nil || span != "total" && span != "recent" {
		return nil, api.Errorf(api.BadRequest, "sort is %s, and span is total or recent", view.DigestOrders)
	}
	if err := r.needLeader(); err != nil {
		return nil, err
	}
	n := r.counter.latest()
	digests := n.total
	if span == "recent" && n.err == nil {
		if n.recent == nil {
			n.err = api.Errorf(api.NotReady, "the console has counted only once so far")
		} else {
			digests, p.WindowMS = *n.recent, n.window.Milliseconds()
		}
	}
	if n.err == nil && digests.Proxies == 0 {
		n.err = api.Errorf(api.NotReady, "no proxy has given its count")
	}
	top := keep(digests.List, func(d api.QueryDigest) bool { return group == "" || d.HostGroup == group })
	for _, d := range top {
		p.TotalUS += d.TotalUS
	}
	slices.SortFunc(top, order)
	p.Digests = listOf(top, maxDigests, false, n.err)

	type answer struct {
		list   []Session
		silent []Silent
	}
	all, err := shared(r.ctx, r.cache, "sessions", countEvery, func(ctx context.Context) (a answer, err error) {
		a.list, a.silent, err = r.cfg.Source.Sessions(ctx)
		return a, err
	})
	sessions := keep(all.list, func(s Session) bool { return (group == "" || s.HostGroup == group) && (user == "" || s.User == user) })
	p.Sessions, p.Matching = listOf(sessions, maxListSessions, false, err), len(sessions)
	for _, s := range slices.Concat(all.silent, digests.Silent) {
		if !slices.ContainsFunc(p.Silent, func(o Silent) bool { return o.Proxy == s.Proxy }) {
			p.Silent = append(p.Silent, s)
		}
	}
	locks, err := read[api.Locks](r, api.LockList, struct{}{})
	holders := keep(locks.Holders, func(h api.LockHolder) bool { return group == "" || h.HostGroup == group })
	p.Locks = listOf(holders, maxListSessions, locks.More > 0, err)
	return p, nil
}
