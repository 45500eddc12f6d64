package keeper

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"
	"sync"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/cluster/keeper/internal/fleet"
	"github.com/zerokeeper/zero/cluster/keeper/internal/position"
	"github.com/zerokeeper/zero/cluster/keeper/internal/propose"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/lease"
)

// frozen holds when this leader first saw each freeze.
type frozen struct {
	mu   sync.Mutex
	seen map[string]frozenGroup
	told map[string]time.Time // last log line per group or reporter
}

type frozenGroup struct {
	at    uint64 // index of the freezing entry
	since lease.Instant
}

func (f *frozen) reset() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.seen, f.told = map[string]frozenGroup{}, map[string]time.Time{}
}

// since returns when this leader first saw the group's current freeze. Every lease is older, because a frozen group gets no grants.
func (f *frozen) since(g *fsm.HostGroup) lease.Instant {
	f.mu.Lock()
	defer f.mu.Unlock()
	if s, ok := f.seen[g.Name]; ok && s.at == g.FrozenAt {
		return s.since
	}
	now := lease.Now()
	f.seen[g.Name] = frozenGroup{g.FrozenAt, now}
	return now
}

// tell allows one log line per topic every tellEvery.
func (f *frozen) tell(about string) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if time.Since(f.told[about]) < tellEvery {
		return false
	}
	f.told[about] = time.Now()
	maps.DeleteFunc(f.told, func(_ string, at time.Time) bool { return time.Since(at) > 10*tellEvery })
	return true
}

// heard freezes a host group when a reported stamp exceeds this leader's (R25). Call heard before answering the heartbeat.
// It ignores a stamp that no restore could explain.
func (k *Keeper) heard(ctx context.Context, group string, stamp api.Stamp, by string) error {
	state := k.cfg.Store.State()
	g := state.Group(group)
	if g == nil || g.Removed || g.IsFrozen() && stamp.Generation <= g.Heard {
		return nil
	}
	ahead, sensible := g.Ahead(state.Epoch(), stamp.Epoch, stamp.Generation, stamp.Step)
	switch {
	case !ahead:
		return nil
	case !sensible:
		if k.frozen.tell(by + group) {
			k.log.Error("a stamp is reported that no restore explains; it is not believed", "group", group, "by", by, "stamp", stamp, "record", fleet.StampOf(state, g))
		}
		return nil
	}
	result, err := k.cfg.Store.ProposeInTerm(ctx, k.term.Load(), fsm.Header{}, &fsm.FreezeGroup{Group: group, Epoch: stamp.Epoch, Generation: stamp.Generation, Step: stamp.Step, By: by})
	if _, err = feature.Refused(result, err); err != nil {
		return err
	}
	if now := k.cfg.Store.State().Group(group); now != nil && now.IsFrozen() && !g.IsFrozen() {
		k.log.Error("host group frozen", "group", group, "why", now.Frozen)
	}
	return nil
}

// adoptionOf finds a frozen group's primary from heartbeats. Only heartbeats from W after the freeze count, because they
// reflect every order from before the restore.
func (k *Keeper) adoptionOf(state *fsm.State, g *fsm.HostGroup) (adoption, []witness) {
	since := k.frozen.since(g)
	passed := lease.Since(since)
	var witnesses []witness
	for _, address := range g.Datasources {
		w := witness{address: address}
		beat := k.presence.Agent(address)
		row := state.Agent(address)
		if beat.Fresh() {
			w.has = position.OfPrimary(beat.Position, beat.Applied).Union(position.Read(beat.Received))
			if beat.Primary != address {
				w.follows = beat.Source
			}
		}
		switch {
		case row == nil:
			w.missing = "has no agent: an operator decides"
		case !beat.Fresh():
			w.missing = "its agent is silent"
		case beat.HostGroup == "":
			w.missing = "its agent remembers nothing: an operator decides"
		case beat.Age+k.times.Wait > passed:
			w.missing = "its agent is asked when every lease is over"
		case beat.HostGroup == g.Name:
			w.stamp, w.committed, w.primary = beat.Stamp, beat.Committed, beat.Primary
		}
		witnesses = append(witnesses, w)
	}
	var seen []api.Stamp
	for _, p := range state.Proxies(g.Cluster) {
		if beat := k.presence.Proxy(p); beat.Fresh() {
			if stamp, ok := beat.Stamps[g.Name]; ok {
				seen = append(seen, stamp)
			}
		}
	}
	a := adopt(g, witnesses, seen)
	if other, ok := k.rivals.serves(g.Name); ok {
		a.waits = append(a.waits, fmt.Sprintf("the keepers of another group serve it too (cluster %s, at %s): end one of the two groups", other.ClusterID, other.Address))
	}
	return a, witnesses
}

// watchFrozen thaws frozen groups when all their agents have answered, agree on who
// the primary is, and W has passed (R25).
func (k *Keeper) watchFrozen(ctx context.Context, term uint64) {
	tick := time.NewTicker(max(k.cfg.HeartbeatInterval/4, time.Millisecond))
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		state := k.cfg.Store.State()
		for _, g := range state.Groups() {
			if g.IsFrozen() {
				k.thawIfKnown(ctx, term, state, g)
			}
		}
	}
}

func (k *Keeper) thawIfKnown(ctx context.Context, term uint64, state *fsm.State, g *fsm.HostGroup) {
	a, _ := k.adoptionOf(state, g)
	if left := k.times.Wait - lease.Since(k.frozen.since(g)); len(a.waits) > 0 || left > 0 { // R2
		if len(a.waits) > 0 && left <= 0 && k.frozen.tell(g.Name) {
			k.log.Error("host group frozen: nobody may write to it", "group", g.Name, "why", g.Frozen, "waits", strings.Join(a.waits, "; "))
		}
		return
	}
	err := propose.InTerm(ctx, k.env, term, &fsm.ThawGroup{
		Group: g.Name, FrozenAt: g.FrozenAt, Primary: a.primary, Committed: a.committed, Generation: a.generation, By: "the keepers", Reason: a.reason,
	})
	switch {
	case err == nil:
		k.log.Warn("host group thawed", "group", g.Name, "primary", a.primary, "was", g.Datasources[g.Writable], "reason", a.reason)
	case ctx.Err() == nil && !errors.Is(err, api.ErrStaleGeneration):
		k.log.Warn("a host group cannot be thawed now", "group", g.Name, "error", err)
	}
}

// frozenProblems reports frozen groups and implausible stamps.
func (k *Keeper) frozenProblems(state *fsm.State, add func(format string, args ...any)) {
	for _, g := range state.Groups() {
		if g.IsFrozen() {
			text := fmt.Sprintf("host group %s is FROZEN, nobody may write to it: %s", g.Name, g.Frozen)
			if k.term.Load() != 0 { // only the leader knows
				if a, _ := k.adoptionOf(state, g); len(a.waits) > 0 {
					text += "; it waits for " + strings.Join(a.waits, "; ")
				}
			}
			add("%s", text)
		}
		for _, address := range g.Datasources {
			beat := k.presence.Agent(address)
			if s := beat.Stamp; beat.Heard && beat.HostGroup == g.Name {
				if ahead, sensible := g.Ahead(state.Epoch(), s.Epoch, s.Generation, s.Step); ahead && !sensible {
					add("the agent of %s says that it has seen the stamp %s of host group %s, which no restore explains; it obeys nothing lower: give it an empty data directory", address, s, g.Name)
				}
			}
		}
	}
}
