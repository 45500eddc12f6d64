package feature

import (
	"context"
	"net"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/trust"
	"github.com/zerokeeper/zero/transport/wire"
)

// Feature is one part of a keeper's work.
type Feature interface {
	// Handlers lists the feature's requests by name. The keeper calls it once.
	// Handlers run on followers too.
	Handlers() wire.Handlers
	// Lead does the leader's background work for one term, after all earlier entries were applied.
	// Lead may return at once, and must return when ctx ends: the next term waits for it.
	Lead(ctx context.Context, term uint64)
}

// Env is the part of the keeper that a feature may use.
type Env struct {
	Store Store
	Log   hclog.Logger
	// Name returns this keeper's name.
	Name func() string
	// MemberID returns this keeper's id in the group.
	MemberID func() string
	// Members lists the keepers as this keeper knows them.
	Members func() []api.Member
	// Leader returns the current leader, if one is known.
	Leader func() api.LeaderHint
	// Leads returns NotLeader or NoLeader unless this keeper believes that it leads. It proves nothing.
	Leads func() error
	// Resume proves leadership after a pause of the process (see [Rounds]), and reports success.
	Resume func(context.Context) bool
	// CallAt calls another keeper and follows no redirect.
	CallAt func(ctx context.Context, endpoint, name string, meta wire.Meta, body []byte) (*wire.Response, error)
	// Now is the clock that stamps proposals.
	Now func() time.Time
	// Agents is useful only on the leader.
	Agents Agents
	// NoteTwin reports a process that was refused, because a running one has its name. address is what the process serves.
	NoteTwin func(who wire.Principal, address string)
	// Trust has this keeper's credentials and the applied roster. It may be nil, which means an open fleet.
	Trust *trust.Holder
	// JoinCA reads the join file, and returns the hash of the CA whose key is in it, or "". It may be nil.
	JoinCA func() string
	// NotePlain records a served caller without a certificate: api.PlainOp0 with a section's id, or api.PlainZabbix. It is cheap.
	NotePlain func(protocol string, remote net.Addr, id string)
	// Fleet returns the operator's view of the host groups and agents. Only the leader has their heartbeats.
	Fleet func() ([]api.Group, []api.Agent)
}

// Store is the replicated state (package cluster's Node). Its errors are api errors.
// After NotLeader or NoLeader nothing was done. After OutcomeUnknown the command may have been applied.
type Store interface {
	// Propose returns when the command is committed and applied. See [Refused] for its result.
	Propose(ctx context.Context, h fsm.Header, c fsm.Command) (fsm.Result, error)
	// ProposeInTerm proposes only as the leader of that term.
	ProposeInTerm(ctx context.Context, term uint64, h fsm.Header, c fsm.Command) (fsm.Result, error)
	// ProposeAll proposes each put without a session. It calls outcome in order, on the caller's
	// goroutine, as soon as each result is known.
	ProposeAll(ctx context.Context, puts []fsm.PutSection, outcome func(i int, result fsm.Result, err error))
	// Linearizable returns a state with every acknowledged write. It also proves that this keeper
	// led after the call began.
	Linearizable(ctx context.Context) (*fsm.State, error)
	// State returns this keeper's applied state, however old.
	State() *fsm.State
	// Resting returns a view of a state whose full scans yield to concurrent writes.
	Resting(*fsm.State) *fsm.State
	// Changed is closed at the next change of State.
	Changed() <-chan struct{}
	// Stale returns State and its age, if the age is below maxAge.
	Stale(ctx context.Context, maxAge time.Duration) (*fsm.State, time.Duration, error)
	// Changes returns the changes after an index, or Compacted if they were discarded.
	// more is closed when there may be further changes.
	Changes(after uint64, into []*fsm.Changes) (changes []*fsm.Changes, upTo uint64, more <-chan struct{}, err error)
}
