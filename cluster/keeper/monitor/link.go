package monitor

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/fsm/codec"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	callTimeout = 5 * time.Second
	// partBytes bounds the encoded records of one part of a report. The part then fits a frame even if JSON
	// escapes every byte.
	partBytes = 64 << 10
	// recordBytes is the allowance for a record's JSON names.
	recordBytes = 24
	// directPerSecond bounds the log entries that unknown agents can cause at one keeper.
	directPerSecond = 10
)

// link gives the exchange of any keeper access to the leader's state.
type link struct {
	env       *feature.Env
	recording chan struct{} // one token: reports never queue in Raft ahead of a switch

	mu     sync.Mutex
	direct wait.Window // reports without a proxy
}

func newLink(env *feature.Env) *link { return &link{env: env, recording: make(chan struct{}, 1)} }

// atLeader runs a handler on the leader, which may be this keeper.
func atLeader[B, A any](ctx context.Context, env *feature.Env, name string, handler func(context.Context, *rpc.Request[B]) (A, error), body B) (answer A, err error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	switch leader := env.Leader(); {
	case leader.ID == env.MemberID():
		return handler(ctx, &rpc.Request[B]{Body: body})
	case leader.Address == "":
		return answer, api.Errorf(api.NoLeader, "the keepers have no leader")
	default:
		err = rpc.Call(ctx, rpc.To(env.CallAt, leader.Address), name, nil, body, &answer)
		return answer, err
	}
}

// State returns this keeper's state, however old.
func (l *link) State() *fsm.State { return l.env.Store.State() }

// Fresh returns a state with every write that was acknowledged before the call.
func (l *link) Fresh(ctx context.Context) (*fsm.State, error) {
	leader, err := atLeader(ctx, l.env, api.MonitorIndex, l.index, struct{}{})
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	for {
		changed := l.env.Store.Changed()
		if state := l.State(); state.Index() >= leader.Index {
			return state, nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return nil, fmt.Errorf("this keeper has not applied entry %d yet: %w", leader.Index, ctx.Err())
		}
	}
}

func (l *link) index(ctx context.Context, _ *rpc.Request[struct{}]) (api.Written, error) {
	state, err := l.env.Store.Linearizable(ctx)
	if err != nil {
		return api.Written{}, err
	}
	return api.Written{Index: state.Index()}, nil
}

// Report returns when the report's changes are committed. dropped counts the records that will never be stored.
// After an error the report may be repeated.
func (l *link) Report(ctx context.Context, r fsm.MonitorReport) (dropped int, err error) {
	if r.Len() == 0 {
		return 0, nil
	}
	state := l.State()
	if r.Proxy != "" { // a proxy reports a change once, and an old state could hide the change
		if state, err = l.Fresh(ctx); err != nil {
			return 0, err
		}
	}
	r, dropped = state.Sift(r)
	if r.Len() > 0 && r.Proxy == "" && !l.admitDirect(time.Now()) {
		return dropped + r.Len(), nil // the agent registers again with its next request
	}
	for r.Len() > 0 {
		bytesLeft := partBytes
		part := fsm.MonitorReport{
			Proxy: r.Proxy, Interfaces: take(&r.Interfaces, &bytesLeft), Results: take(&r.Results, &bytesLeft),
			Registrations: take(&r.Registrations, &bytesLeft), Discoveries: take(&r.Discoveries, &bytesLeft),
		}
		if _, err := atLeader(ctx, l.env, api.MonitorReport, l.record, part); err != nil {
			return 0, err
		}
	}
	return dropped, nil
}

// take removes records from a list's front while bytesLeft is positive. The last record may exceed it.
func take[T any](list *[]T, bytesLeft *int) []T {
	n := 0
	for ; n < len(*list) && *bytesLeft > 0; n++ {
		*bytesLeft -= recordBytes + len(codec.Append(nil, &(*list)[n]))
	}
	front := (*list)[:n]
	*list = (*list)[n:]
	return front
}

func (l *link) admitDirect(now time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.direct.Allow(now, directPerSecond, time.Second)
}

func (l *link) record(ctx context.Context, c *rpc.Request[fsm.MonitorReport]) (api.Written, error) {
	select {
	case l.recording <- struct{}{}:
		defer func() { <-l.recording }()
	case <-ctx.Done():
		return api.Written{}, api.Errorf(api.Busy, "too many reports wait for the leader")
	}
	result, err := feature.Refused(l.env.Store.Propose(ctx, fsm.Header{}, &fsm.RecordMonitorReport{Report: c.Body}))
	return api.Written{Index: result.Index}, err
}

// Claim marks pending tasks as sent, and returns those that the caller may send.
// No task is returned twice. After an error a task may count as sent, and a command then ends as unknown.
func (l *link) Claim(ctx context.Context, proxy string, ids []uint64) ([]*fsm.MonitorTask, error) {
	if len(ids) == 0 {
		return nil, nil
	}
	return atLeader(ctx, l.env, api.MonitorClaim, l.claim, fsm.ClaimMonitorTasks{Proxy: proxy, IDs: ids})
}

func (l *link) claim(ctx context.Context, c *rpc.Request[fsm.ClaimMonitorTasks]) (tasks []*fsm.MonitorTask, err error) {
	result, err := feature.Refused(l.env.Store.Propose(ctx, fsm.Header{}, &c.Body))
	if err != nil {
		return nil, err
	}
	var won fsm.ClaimMonitorTasks
	if err := codec.Decode(result.Data, &won); err != nil {
		return nil, fmt.Errorf("read the claimed tasks: %w", err)
	}
	for _, id := range won.IDs {
		if task := l.State().MonitorTask(id); task != nil {
			tasks = append(tasks, task)
		}
	}
	return tasks, nil
}
