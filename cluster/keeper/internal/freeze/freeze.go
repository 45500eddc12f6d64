package freeze

import (
	"context"
	"maps"
	"sync"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/cluster/keeper/internal/fleet"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/lease"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/wire"
)

// Needs is what this package takes from the keeper and the fleet.
type Needs struct {
	Env      *feature.Env
	Times    fleet.Timing
	Presence Presence
	Term     func() uint64              // in which this keeper leads, or 0
	Foreign  func() []api.ForeignKeeper // the keepers of other groups that this keeper has met; nil if it keeps no track
}

// Presence is the part of [fleet.Presence] that has the last heartbeats.
type Presence interface {
	Agent(address string) fleet.AgentBeat
	Proxy(p *fsm.Proxy) fleet.ProxyBeat
}

// Freezer freezes and thaws host groups.
type Freezer struct {
	Needs
	frozen        frozen
	foreignClaims foreignClaims
}

// New returns a Freezer.
func New(needs Needs) *Freezer {
	f := &Freezer{Needs: needs}
	f.BeginTerm()
	return f
}

// BeginTerm makes every freeze count from this term (R2). Call it before any request of the term is answered.
func (f *Freezer) BeginTerm() { f.frozen.reset() }

// Handlers implements feature.Feature.
func (f *Freezer) Handlers() wire.Handlers {
	return wire.Handlers{
		api.GroupThaw:    rpc.Handle(f.groupThaw, []string{"hostGroup", "primary"}),
		api.FleetResume:  rpc.Handle(f.fleetResume, nil),
		api.KeeperStamps: rpc.Handle(f.keeperStamps, nil),
	}
}

// Lead implements feature.Feature.
func (f *Freezer) Lead(ctx context.Context, term uint64) {
	var asking sync.WaitGroup
	if f.Foreign != nil {
		asking.Go(func() { f.watchRivals(ctx) })
	}
	asking.Go(func() { f.watchRestoration(ctx, term) })
	f.watchFrozen(ctx, term)
	asking.Wait()
}

// logEvery is the log interval for a lasting condition.
const logEvery = 10 * time.Second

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

// mayLog allows one log line per topic every logEvery.
func (f *frozen) mayLog(about string) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if time.Since(f.told[about]) < logEvery {
		return false
	}
	f.told[about] = time.Now()
	maps.DeleteFunc(f.told, func(_ string, at time.Time) bool { return time.Since(at) > 10*logEvery })
	return true
}

// Heard freezes a host group when a reported stamp exceeds this leader's (R25). Call Heard before answering the heartbeat.
// It ignores a stamp that no restore could explain.
func (f *Freezer) Heard(ctx context.Context, group string, stamp api.Stamp, by string) error {
	state := f.Env.Store.State()
	g := state.Group(group)
	if g == nil || g.Removed || g.IsFrozen() && stamp.Generation <= g.Heard {
		return nil
	}
	ahead, sensible := g.Ahead(state.Epoch(), stamp.Epoch, stamp.Generation, stamp.Step)
	switch {
	case !ahead:
		return nil
	case !sensible:
		if f.frozen.mayLog(by + group) {
			f.Env.Log.Error("a reported fencing token is ignored, because no restore explains it",
				"group", group, "by", by, "stamp", stamp, "record", fleet.StampOf(state, g))
		}
		return nil
	}
	result, err := f.Env.Store.ProposeInTerm(ctx, f.Term(), fsm.Header{}, &fsm.FreezeGroup{Group: group, Epoch: stamp.Epoch, Generation: stamp.Generation, Step: stamp.Step, By: by})
	if _, err = feature.Refused(result, err); err != nil {
		return err
	}
	if now := f.Env.Store.State().Group(group); now != nil && now.IsFrozen() && !g.IsFrozen() {
		f.Env.Log.Error("host group frozen", "group", group, "why", now.Frozen)
	}
	return nil
}
