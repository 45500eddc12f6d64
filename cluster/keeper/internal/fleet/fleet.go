package fleet

import (
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/transport/lease"
	"github.com/zerokeeper/zero/transport/wire"
)

// Timing holds the keeper's durations that concern proxies and agents. keeper.Config explains them.
type Timing struct {
	lease.Times
	HeartbeatInterval, LostAfter, RemoveAfter time.Duration
	CallTimeout, PushTimeout, VoteTimeout     time.Duration
}

// Fleet is what a keeper knows about proxies and agents beyond the replicated state.
type Fleet struct {
	Connections *Connections
	Names       *Names
	Presence    *Presence
	Proofs      *Proofs
	Leases      *Leases
	Voters      *Voters
	ReplayHolds *ReplayHolds
	Attention   *Attention
}

// New returns a fleet without connections. term returns the term in which this keeper leads, or 0.
func New(env *feature.Env, times Timing, term func() uint64) Fleet {
	f := Fleet{Names: &Names{env: env, lease: times.Lease}, Presence: &Presence{lease: times.Lease}, Proofs: newProofs(), Attention: &Attention{env: env}}
	f.Connections = &Connections{log: env.Log, names: f.Names, open: map[name]map[string]*wire.Invoker{}}
	f.Names.conns = f.Connections
	f.Leases = &Leases{env: env, times: times, term: term, proofs: f.Proofs}
	f.Voters = &Voters{env: env, times: times, presence: f.Presence, leases: f.Leases, names: f.Names}
	f.ReplayHolds = &ReplayHolds{env: env, times: times, presence: f.Presence}
	f.Names.yields = func(of name) bool { return f.Voters.yields(env.Store.State(), of) }
	f.Names.reset()
	f.Presence.Reset()
	f.Leases.reset()
	f.ReplayHolds.reset()
	return f
}

// BeginTerm forgets the previous term. Call it after the term's barrier is applied, and before any heartbeat is answered.
func (f Fleet) BeginTerm() {
	f.Names.reset()
	f.Presence.Reset()
	f.Leases.reset() // R2: earlier grants count from now
	f.ReplayHolds.reset()
	f.Attention.Pay()
	f.Proofs.begins()
}
