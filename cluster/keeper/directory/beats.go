package directory

import (
	"cmp"
	"context"
	"sync"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	sweepInterval = 250 * time.Millisecond
	// findLeader is the extra time that nodes get to reach a new leader, or one that was paused.
	findLeader = 3 * time.Second
)

// beats holds the time of each registration's last heartbeat.
type beats struct {
	mu    sync.Mutex
	heard map[api.NodeRef]beat
}

type beat struct {
	ttlFrom time.Time
	at      time.Time // zero: no heartbeat came
}

// hear notes a heartbeat of a known registration. Only the method silent adds registrations, so callers cannot grow the table.
func (b *beats) hear(node api.NodeRef) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if _, ok := b.heard[node]; ok {
		now := time.Now()
		b.heard[node] = beat{ttlFrom: now, at: now}
	}
}

// last returns the time of a registration's last heartbeat in this term, or zero.
func (b *beats) last(node api.NodeRef) time.Time {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.heard[node].at
}

// silent returns the online nodes whose TTL is over. The TTL of an unknown registration begins at start.
func (b *beats) silent(nodes []*fsm.Node, now, start time.Time) (lost []api.NodeRef) {
	b.mu.Lock()
	defer b.mu.Unlock()
	before := b.heard
	b.heard = make(map[api.NodeRef]beat, len(before))
	for _, n := range nodes {
		if n.Status != fsm.NodeOnline {
			continue
		}
		node := refOf(n)
		b.heard[node] = cmp.Or(before[node], beat{ttlFrom: start})
		if now.Sub(b.heard[node].ttlFrom) >= api.NodeTTL {
			lost = append(lost, node)
		}
	}
	return lost
}

func (b *beats) forget() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.heard = nil
}

// nodeHeartbeat proves leadership before it answers. A deposed leader would otherwise keep the node from
// its successor, or deny a registration that it has not seen.
func (f *Feature) nodeHeartbeat(ctx context.Context, c *rpc.Request[api.NodeRef]) (rpc.None, error) {
	if err := ownNode(c.Caller, c.Body.NodeID); err != nil {
		return rpc.None{}, err
	}
	f.beats.hear(c.Body)
	state, err := f.env.Store.Linearizable(ctx)
	if err == nil && !state.Registered(c.Body.NodeID, c.Body.ConnectionID) {
		err = api.Errorf(api.StaleGeneration, "the registration of node %.80q has ended", c.Body.NodeID)
	}
	return rpc.None{}, err
}

// Lead ends the registrations of silent nodes. All TTLs restart with the term and after a pause.
func (f *Feature) Lead(ctx context.Context, term uint64) {
	rounds := feature.Rounds{Interval: sweepInterval}
	for restart := true; ctx.Err() == nil; restart = false {
		now := time.Now()
		start := now
		if rounds.Late(now) || restart {
			// No proof of leadership is needed, because a deposed leader cannot propose in its term.
			f.beats.forget()
			start = now.Add(findLeader)
		}
		for _, node := range f.beats.silent(f.env.Store.State().Nodes(), now, start) {
			f.expire(ctx, term, node)
		}
		select {
		case <-ctx.Done():
		case <-time.After(wait.UntilTick(sweepInterval)):
		}
	}
}

func (f *Feature) expire(ctx context.Context, term uint64, node api.NodeRef) {
	end := &fsm.EndNode{ID: node.NodeID, ConnectionID: node.ConnectionID, Lost: true}
	switch _, err := feature.Refused(f.env.Store.ProposeInTerm(ctx, term, fsm.Header{}, end)); {
	case err == nil:
		f.env.Log.Warn("a tunnel node went silent: its logins have ended", "node", node.NodeID)
	case ctx.Err() == nil:
		f.env.Log.Warn("cannot end the registration of a silent tunnel node", "node", node.NodeID, "error", err)
	}
}
