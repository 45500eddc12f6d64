package roster

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/cluster/keeper/internal/propose"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/access"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/wire"
)

// Registrar answers the requests about trust, and copies each change of the replicated roster into this keeper's Holder.
type Registrar struct {
	Callers Callers
	// ReadSecret opens a secret for a host that joins. Set it before the first request.
	ReadSecret func(state *fsm.State, name string) (api.Secret, error)

	env      *feature.Env
	refusals *access.Refusals
	wake     chan struct{} // asks the leader's loop for a round

	refreshing sync.Mutex // orders the changes of view and of the Holder
	view       atomic.Pointer[view]

	mu   sync.Mutex                // no other lock is taken while it is held
	seen map[string]fsm.Credential // by key: what this keeper has verified, and the roster lacks
	term *leading                  // nil on a follower
}

// leading is what the leader has learnt in its term. Registrar.mu guards it.
type leading struct {
	since     time.Time
	keepers   []report                // of the last round
	hindrance string                  // why trust has not begun, although a keeper has a certificate
	confirmed map[string]confirmation // by key
	refused   map[name]refusal        // the last one of each enrolled daemon
}

// New returns a Registrar whose Holder already has the applied roster, so that a closed keeper never starts open.
func New(env *feature.Env) *Registrar {
	r := &Registrar{env: env, refusals: access.NewRefusals(env.Log), wake: make(chan struct{}, 1), seen: map[string]fsm.Credential{}}
	r.view.Store(newView())
	r.refresh()
	return r
}

// Handlers implements feature.Feature.
func (r *Registrar) Handlers() wire.Handlers {
	return wire.Handlers{
		api.TrustEnrol:  rpc.Handle(r.enrol, []string{"secret", "request", "claim"}),
		api.TrustSync:   rpc.Handle(r.sync, nil),
		api.TrustReport: rpc.Handle(r.answerReport, nil),
		api.TrustStatus: rpc.Handle(r.status, nil),
		api.TrustToken:  rpc.Handle(r.token, []string{"role", "name"}),
		api.TrustIssue:  rpc.Handle(r.issue, []string{"role", "name", "request"}),
		api.TrustRevoke: rpc.Handle(r.revoke, []string{"role"}),
		api.TrustClose:  rpc.Handle(r.close, nil),
		api.TrustReopen: rpc.Handle(r.reopen, nil),
		api.TrustAllow:  rpc.Handle(r.allow, nil),

		api.HostInvite:      rpc.Handle(r.invite, nil),
		api.HostLeave:       rpc.Handle(r.leaveHost, nil),
		api.HostJoin:        rpc.Handle(r.joinHost, []string{"secret", "name"}),
		api.KeeperAddresses: rpc.Handle(r.keeperAddresses, nil),
	}
}

// current returns the leader's state with every acknowledged change. It fails before trust has begun.
func (r *Registrar) current(ctx context.Context) (*fsm.State, error) {
	state, err := r.env.Store.Linearizable(ctx)
	if err != nil {
		return nil, err
	}
	if state.Trust() == nil {
		why := "give every keeper the file zerokeeper.join of `zeroctl trust init`"
		r.inTerm(func(t *leading) {
			if t.hindrance != "" {
				why = t.hindrance
			}
		})
		return nil, api.Errorf(api.NotReady, "trust has not begun: %s", why)
	}
	return state, nil
}

// propose applies a command, and updates this keeper's Holder. It uses no session: each command is safe to repeat, and a
// remembered answer would not fit the new secret of a repeated TrustToken.
func (r *Registrar) propose(ctx context.Context, c fsm.Command) error {
	err := propose.Report(ctx, r.env, c)
	r.refresh()
	return err
}

// inTerm calls f under the lock, if this keeper leads.
func (r *Registrar) inTerm(f func(*leading)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.term != nil {
		f(r.term)
	}
}

func (r *Registrar) now() int64 { return r.env.Now().UnixNano() }
