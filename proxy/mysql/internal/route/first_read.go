package route

import (
	"cmp"
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/transport/lease"
)

// A read that needs a new connection would wait in turn for the primary's position, the replica's, the greeting and TLS, the login,
// the set-up, the replica's position after that login, and each table's engine. This file overlaps those steps, and omits none.

// FirstQuestions are what a read asks of a new connection.
type FirstQuestions struct {
	caughtUp  func() (Choice, Reason)
	more      func(*backend.Batch)
	isolation string
}

// AwaitPrivileges must run before the replica gets the account's name; see ConnPool.Take. If the replica lags, the login goes
// on and is dropped afterwards, because a server counts each aborted handshake towards max_connect_errors.
func (q *FirstQuestions) AwaitPrivileges() { _, _ = q.caughtUp() }

// Ask adds the questions to the login's batch, behind the session's settings.
func (q *FirstQuestions) Ask(batch *backend.Batch) {
	batch.Query(isolationQuery(batch.Conn.MariaDB), 1, func(rows [][][]byte, refusal error) error {
		if row, refusal := backend.OnlyRow(rows, refusal); refusal == nil { // otherwise ReadsUncommitted asks again
			q.isolation = string(row[0])
		}
		return nil
	})
	if q.more != nil {
		q.more(batch)
	}
}

// Forget drops the answers, because the connection's settings have changed since.
func (q *FirstQuestions) Forget() { q.isolation = "" }

// FirstRead is a read that may need a new connection.
type FirstRead struct {
	Need   Need
	By     Reader
	Tables []string
	// Order describes the connection. The end of its context cancels a login.
	Order func(context.Context, Choice) Order
}

// ChooseAndConnect is Choose. Meanwhile it opens the connection that ConnPool.Take would otherwise open afterwards.
func (r *Router) ChooseAndConnect(ctx context.Context, list *List, read FirstRead) (Choice, Reason) {
	g := r.current()
	p := g.likelyReplica(list, read.Need)
	if p == nil {
		return r.Choose(list, read.Need)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	order := read.Order(ctx, Choice{replica: p})
	if r.Conns.hasSpare(order) {
		return p.choose(list, read.Need)
	}
	if lease.Since(lease.Instant(p.heard.Load())) >= linger { // its poller must log in too
		p.poller.join(nil, false)
	}
	var choice Choice
	var unfit Reason
	var greeted atomic.Bool
	chosen := make(chan struct{})
	r.cfg.Go(func() {
		defer close(chosen)
		choice, unfit = p.choose(list, read.Need)
		switch {
		case unfit == None:
		case greeted.Load(): // see AwaitPrivileges
			time.AfterFunc(p.waitLimit(), cancel)
		default: // the read must not wait for a login to a silent host
			cancel()
		}
	})
	var keepEngines func()
	var caughtUp bool
	admitted := make(chan Reason, 1)
	order.more = func(batch *backend.Batch) {
		if opened := batch.Conn.Opened; caughtUp && keepEngines == nil {
			keepEngines = r.Views.lookAhead(batch, read.By, read.Tables)
			r.cfg.Go(func() { admitted <- p.reach(choice.want.position, opened) }) // as in Admit, which then finds this answer
		}
	}
	order.overlap = true
	c, why := r.Conns.Take(order, func() (Choice, Reason) {
		greeted.Store(true)
		select {
		case <-chosen: // only then has the replica the primary's accounts and definitions
			caughtUp = unfit == None
			return choice, unfit
		case <-time.After(longestWait): // a slow primary must not use up the login's timeout
			return Choice{}, Doubt
		}
	})
	<-chosen
	switch {
	case why == Doubt: // the read logs in again
		return choice, unfit
	case why != None:
		return choice, cmp.Or(unfit, why)
	}
	defer r.Conns.Put(c)
	if keepEngines == nil {
		return choice, unfit
	}
	why = <-admitted
	if why == None && c.isolation != "" { // see Forget
		keepEngines()
	}
	return choice, why
}

// likelyReplica draws a replica before the primary has answered. It returns nil unless the latest answers let it serve.
func (g *generation) likelyReplica(list *List, need Need) *replica {
	if newest := g.newest.Load(); newest == nil || newest.defaults == ReadUncommitted || g.paused() || g.admits(list) != None {
		return nil
	}
	found, _ := g.candidates(make([]candidate, 0, 8), list, need)
	if len(found) == 0 || slices.ContainsFunc(found, func(c candidate) bool { return c.lags }) {
		return nil
	}
	p := draw(nearest(found))
	if s := p.latest.Load(); s == nil || s.serverID != p.serverID { // R24
		return nil
	}
	return p
}

// choose is Choose for a replica that was drawn already.
func (p *replica) choose(list *List, need Need) (Choice, Reason) {
	want, why := p.generation.wanted(list, need)
	if why != None {
		return Choice{}, why
	}
	return Choice{p, want}, p.reach(want.position, 0)
}
