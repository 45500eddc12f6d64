package route

import (
	"cmp"
	"context"
	"slices"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/transport/lease"
)

// A read that needs a new connection would wait in turn for the primary's position, the replica's, the login, the set-up, the
// replica's position after that login, and each table's engine. This file overlaps those steps, and omits none.

// FirstQuestions are what a read asks of a new connection.
type FirstQuestions struct {
	more      func(*backend.Batch)
	isolation string
}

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
	chosen := make(chan struct{})
	r.cfg.Go(func() {
		defer close(chosen)
		choice, unfit = p.choose(list, read.Need)
		if unfit != None {
			cancel() // the read must not wait for a login to a silent host
		}
	})
	var keepEngines func()
	admitted := make(chan Reason, 1)
	order.more = func(batch *backend.Batch) {
		<-chosen // only then has the replica the primary's definitions
		if opened := batch.Conn.Opened; unfit == None && keepEngines == nil {
			keepEngines = r.Views.lookAhead(batch, read.By, read.Tables)
			r.cfg.Go(func() { admitted <- p.reach(choice.want, opened) }) // as in Admit, which then finds this answer
		}
	}
	c, why := r.Conns.Take(order)
	<-chosen
	if why != None {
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
	return Choice{p, want.position}, p.reach(want.position, 0)
}
