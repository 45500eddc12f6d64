package events

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/cluster/keeper/internal/propose"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/wait"
	"github.com/zerokeeper/zero/transport/wire"
)

// Log is one keeper's part of the event log.
type Log struct {
	env       *feature.Env
	store     feature.Store // the keeper's own, which attaches nothing
	term      func() uint64 // 0 on a follower
	startsNew bool

	sectionWrites atomic.Uint64 // since the last round of Run
	backlog       *backlog

	// OnCrash, if set, learns the address of a server whose crash is recorded.
	OnCrash func(address string)
	// LastLed returns the last trace of a leader's work before a time, or the zero time.
	LastLed func(ctx context.Context, before time.Time) (time.Time, error)

	mu      sync.Mutex
	led     time.Time // when this keeper last knew a leader, before its own term
	crashes wait.Window
}

// New returns the log, and replaces env.Store with one that attaches events to proposals. Call New before anything copies the store.
// With startsNew a group that stores nothing yet starts its log unasked.
func New(env *feature.Env, term func() uint64, startsNew bool) *Log {
	l := &Log{env: env, store: env.Store, term: term, startsNew: startsNew, backlog: newBacklog()}
	env.Store = eventStore{env.Store, l}
	return l
}

// Handlers implements [feature.Feature].
func (l *Log) Handlers() wire.Handlers {
	return wire.Handlers{
		api.EventList:   rpc.Handle(l.list, nil),
		api.EventStart:  rpc.Handle(l.start, nil),
		api.EventReport: rpc.Handle(l.report, []string{"events"}),
	}
}

// Lead implements [feature.Feature]. It records the election. The background work is in Run, because followers have some too.
// The event is routine, so that a night of repeated elections cannot displace the operators' changes.
func (l *Log) Lead(ctx context.Context, term uint64) {
	context.AfterFunc(ctx, l.noteLeader)
	if !l.started() {
		return
	}
	now := l.env.Now()
	elected := fsm.Event{Time: now.UnixNano(), Outcome: fsm.EventOK, Count: 1, Cause: fsm.Cause{
		Kind: fsm.EventRoutine, Role: fsm.RoleZero, Proved: true, Request: "LeaderElected", Subject: fmt.Sprintf("%s term=%d", pair("member", l.env.Name()), term),
	}}
	if switching(l.store.State()) || l.write(ctx, []fsm.Event{elected}) != nil {
		l.backlog.put(elected)
	}
	l.recordLeaderless(ctx, now)
}

func (l *Log) started() bool { return l.store.State().FeatureLevel() >= fsm.EventLevel }

// startsUnasked reports whether the log may raise the feature level without an operator's request. A higher level prevents a
// downgrade, so only a keeper group that stores no data yet does that.
func (l *Log) startsUnasked() bool {
	s := l.store.State()
	return l.startsNew && s.FeatureLevel() == fsm.BaseLevel && s.SectionCount() == 0 && len(s.Configs("")) == 0 &&
		propose.Supported(l.env, &fsm.RecordEvents{})
}

// start proposes a command of the log's level. The request's own event is its only content.
func (l *Log) start(ctx context.Context, c *rpc.Request[struct{}]) (rpc.None, error) {
	_, err := l.env.Propose(ctx, c.Raw, &fsm.RecordEvents{})
	return rpc.None{}, err
}

// report takes events from a follower or an agent. It believes of them only what the reporter can vouch for.
func (l *Log) report(ctx context.Context, c *rpc.Request[api.EventReportRequest]) (rpc.None, error) {
	if err := l.env.Leads(); err != nil {
		return rpc.None{}, err
	}
	if !l.started() {
		return rpc.None{}, nil
	}
	if n := len(c.Body.Events); n > fsm.MaxEventsAtOnce {
		return rpc.None{}, api.Errorf(api.TooLarge, "%s: %d events, at most %d", c.Raw.Name, n, fsm.MaxEventsAtOnce)
	}
	if list := c.Body.Events; len(list) == 1 && list[0].Kind == api.EventCrash && c.Caller.Role == api.RoleAgent {
		return rpc.None{}, l.crashed(ctx, c.Caller.Hello.Address, list[0])
	}
	for _, e := range c.Body.Events {
		if _, known := paces[kindOf(new(stored(e)))]; !known {
			return rpc.None{}, api.Errorf(api.BadRequest, "%s: no event of kind %.32q", c.Raw.Name, e.Kind)
		}
	}
	for _, reported := range c.Body.Events {
		e := stored(reported)
		e.Cause.Proved = e.Cause.Proved && c.Caller.Identity != nil
		if c.Caller.Role != api.RoleKeeper {
			e.Time, e.Cause.Subject = l.env.Now().UnixNano(), pair("reportedBy", c.Caller.Hello.Address)
			if e.Cause.Kind != fsm.EventRefusal {
				e.Cause.Kind = fsm.EventRoutine
			}
		}
		l.backlog.add(e)
	}
	return rpc.None{}, nil
}
