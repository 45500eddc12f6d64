package backups

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/suspension"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	lookEvery  = 250 * time.Millisecond
	retryAfter = 5 * time.Second
)

// attempt is the last try to give an agent a policy.
type attempt struct {
	id, problem string
	at          time.Time
}

func (p *Policies) lastAttempt(address, id string) attempt {
	if last, ok := p.attempts.Load(address); ok && last.(attempt).id == id {
		return last.(attempt)
	}
	return attempt{}
}

// Problem says why a server's agent does not follow the policy. It is empty for a silent agent, and before the first try.
func (p *Policies) Problem(policy api.BackupPolicy, address string) string {
	beat, fresh := p.env.Agents.Beat(address)
	switch id := idOf(policy); {
	case !fresh || beat.Archive.Policy == id:
		return ""
	case beat.Archive.Policy == "" && policy.Enabled:
		return p.absent(address)
	default:
		return p.lastAttempt(address, id).problem
	}
}

// Lead implements feature.Feature. A storage that hangs delays only its own host group.
func (p *Policies) Lead(ctx context.Context, _ uint64) {
	if !suspension.Await(ctx, p.env) {
		return
	}
	defer p.attempts.Clear()
	var rounds sync.WaitGroup
	defer rounds.Wait()
	var busy sync.Map
	doubts := doubter{env: p.env}
	for wait.Tick(ctx, lookEvery) {
		state := p.env.Store.State()
		for _, g := range state.Groups() {
			doubts.look(ctx, &rounds, state, g)
			if len(p.behind(state, g)) == 0 {
				continue
			}
			if _, taken := busy.LoadOrStore(g.Name, true); !taken {
				rounds.Go(func() { defer busy.Delete(g.Name); p.deliver(ctx, g.Name) })
			}
		}
	}
}

// behind returns the servers whose agents need an order now, the primary first. A rewind keeps the storage that it began with.
func (p *Policies) behind(state *fsm.State, g *fsm.HostGroup) (addresses []string) {
	if g == nil || g.Removed || g.IsFrozen() || g.Rewind.IsOpen() && g.Rewind.State != fsm.RewindFinishing {
		return nil
	}
	policy, known := p.Of(state, g)
	id := idOf(policy)
	for _, address := range slices.Concat(g.Datasources[g.Writable:], g.Datasources[:g.Writable]) {
		beat, fresh := p.env.Agents.Beat(address)
		if has := beat.Archive.Policy; known && fresh && has != "" && has != id && time.Since(p.lastAttempt(address, id).at) >= retryAfter {
			addresses = append(addresses, address)
		}
	}
	return addresses
}

// deliver sends the policy to the first agent that lacks it.
func (p *Policies) deliver(ctx context.Context, group string) {
	ctx, cancel := context.WithTimeout(ctx, 5*orderTimeout)
	defer cancel()
	state, err := p.env.Store.Linearizable(ctx)
	if err != nil {
		return // the term is ending, and a former leader's policy may be stale
	}
	g := state.Group(group)
	waiting := p.behind(state, g)
	if len(waiting) == 0 {
		return
	}
	policy, _ := p.Of(state, g)
	order, err := p.order(state, policy)
	address := slices.MinFunc(waiting, func(a, b string) int { return p.lastAttempt(a, order.ID).at.Compare(p.lastAttempt(b, order.ID).at) })
	if err == nil && policy.Enabled {
		err = p.shares(ctx, g, order, address)
	}
	if err == nil {
		err = p.env.Agents.Order(ctx, address, api.FollowBackupPolicy, order, nil)
	}
	next := attempt{id: order.ID, at: time.Now()}
	if err != nil {
		next.problem = err.Error()
		if p.lastAttempt(address, order.ID).problem == "" && ctx.Err() == nil {
			p.env.Log.Warn("an agent does not take its backup policy", "datasource", address, "error", err)
		}
	}
	p.attempts.Store(address, next)
}

// shares returns nil if an agent writes to the same storage as those that have the policy.
func (p *Policies) shares(ctx context.Context, g *fsm.HostGroup, order api.BackupOrder, address string) error {
	addresses := []string{address}
	for _, other := range g.Datasources {
		beat, fresh := p.env.Agents.Beat(other)
		last := p.lastAttempt(other, order.ID)
		if other != address && fresh && (beat.Archive.Policy == order.ID || last.id != "" && last.problem == "") {
			addresses = append(addresses, other)
		}
	}
	t := p.trial(order, addresses...)
	t.share(ctx)
	switch {
	case t.verdicts[0].Problem != "":
		return errors.New(t.verdicts[0].Problem)
	case len(addresses) > 1 && len(t.probe.Writers) == 1:
		return errors.New("no other agent can confirm that the repository is shared: " + t.verdicts[1].Problem)
	}
	return nil
}
