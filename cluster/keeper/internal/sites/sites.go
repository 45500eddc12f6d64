package sites

import (
	"context"
	"strings"
	"sync"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/cluster/keeper/internal/fleet"
	"github.com/zerokeeper/zero/cluster/keeper/internal/propose"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/site"
	"github.com/zerokeeper/zero/transport/wire"
)

// Needs are the parts of the keeper that Sites uses.
type Needs struct {
	Env         *feature.Env
	Term        func() uint64
	Presence    *fleet.Presence
	Connections *fleet.Connections
	// CallAt calls a keeper of another fleet. It may be nil.
	CallAt func(ctx context.Context, address, name string, meta wire.Meta, body []byte) (*wire.Response, error)

	Secrets interface {
		Read(state *fsm.State, name string) (api.Secret, error)
		Set(ctx context.Context, name, cluster, value string) error
	}
	Switches interface {
		CheckRole(ctx context.Context, group, kind string, change fsm.SiteChange) error
		StartRole(ctx context.Context, term uint64, group, kind string, change fsm.SiteChange, by, reason string) (id string, err error)
	}
	// Edit is keeper.Config.FollowSource, and may be nil. Publish makes its result live.
	Edit    func(document, group string, plan site.Plan) (string, error)
	Publish func(ctx context.Context, content, expect, comment string) error
	Copies  interface {
		LostCopy(*fsm.State, *fsm.HostGroup) bool
		CheckCopy(ctx context.Context, state *fsm.State, g *fsm.HostGroup, how site.Copy) error
		StartCopy(ctx context.Context, term uint64, group string, how site.Copy, by string) (id string, err error)
	}
}

// Sites answers the requests about sources and second sites, and does the leader's part of them.
type Sites struct {
	Needs
	services map[string]Service
	turn     chan struct{} // held by a request that may change a secret together with the record
	outage   outage

	mu     sync.Mutex
	groups map[string]memory
}

// memory is what the leader of one term knows about a group beyond its record.
type memory struct {
	other    report
	heard    time.Time // when other came, in a call or an answer
	answered time.Time // when the other site last answered
	tried    time.Time // when the last call began that was answered, or found nobody
	address  string    // that gave the last answer, unless it has failed since
	silence  string    // why the last call failed

	compared  comparison
	published string    // the last document that following the source has made
	excused   time.Time // when the former source's housekeeping was last recorded
	returned  bool      // the former source has all writes, after a return
	enable    []string  // the statements that start its events
	scheduler string    // the primary's event_scheduler, outside of switches

	refusal     refusal
	waits       string // what a promotion waits for
	unsaved     string // why the extra writes are not saved
	unwatched   string // why the former source has refused the last look
	undelivered string // why the primary's agent lacks the source
}

// New returns the component.
func New(n Needs) *Sites {
	return &Sites{Needs: n, services: map[string]Service{}, turn: make(chan struct{}, 1), groups: map[string]memory{}}
}

// Handlers implements feature.Feature.
func (s *Sites) Handlers() wire.Handlers {
	group := []string{"hostGroup"}
	return wire.Handlers{
		api.SiteInvite:  rpc.Handle(s.invite, group),
		api.SiteFollow:  rpc.Handle(s.follow, group),
		api.SitePromote: rpc.Handle(s.promote, group),
		api.SiteReturn:  rpc.Handle(s.giveBack, group),
		api.SiteForget:  rpc.Handle(s.forget, group),
		api.SiteCall:    rpc.Handle(s.answer, []string{"hostGroup", "sealed"}),
	}
}

func (s *Sites) recall(group string) memory {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.groups[group]
}

func (s *Sites) remember(group string, change func(*memory)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	m := s.groups[group]
	change(&m)
	s.groups[group] = m
}

// begin waits for a request's turn, and returns its group from a proven leader's state. Without an error the caller must call end.
func (s *Sites) begin(ctx context.Context, group string) (*fsm.State, *fsm.HostGroup, error) {
	select {
	case s.turn <- struct{}{}:
	case <-ctx.Done():
		return nil, nil, api.Errorf(api.Busy, "another request about a site is running: try again")
	}
	state, g, err := s.current(ctx, group)
	if err != nil {
		s.end()
	}
	return state, g, err
}

func (s *Sites) end() { <-s.turn }

func (s *Sites) current(ctx context.Context, group string) (*fsm.State, *fsm.HostGroup, error) {
	if err := s.Env.Leads(); err != nil {
		return nil, nil, err
	}
	state, err := s.Env.Store.Linearizable(ctx)
	if err != nil {
		return nil, nil, err
	}
	g := state.Group(group)
	if g == nil || g.Removed {
		return nil, nil, api.Errorf(api.KeyMissing, "no host group %.200q: `zeroctl group list` shows them", group)
	}
	return state, g, nil
}

// change commits a new record, unless the record has changed since g was read.
func (s *Sites) change(ctx context.Context, g *fsm.HostGroup, to fsm.Site, note string) error {
	if to == g.Site {
		return nil
	}
	err := propose.Report(ctx, s.Env, &fsm.ChangeSite{Group: g.Name, From: g.Site, To: to, Note: note})
	if err == nil && note != "" {
		s.Env.Log.Info(note, "group", g.Name, "role", to.Role, "epoch", to.Epoch)
	}
	return err
}

// keep stores a secret. The request's event is left to the change of the record.
func (s *Sites) keep(ctx context.Context, name, cluster, value string) error {
	return s.Secrets.Set(propose.WithAnnouncer(ctx, nil), name, cluster, value)
}

func (s *Sites) primary(g *fsm.HostGroup) fleet.AgentBeat {
	return s.Presence.Agent(g.Primary())
}

func (s *Sites) now() int64 { return s.Env.Now().UnixNano() }

func refused(format string, args ...any) error { return api.Errorf(api.Conflict, format, args...) }

func has(err error, code api.Code) bool {
	got, _ := api.CodeOf(err)
	return got == code
}

// words returns an error's message, which is empty for nil.
func words(err error) string {
	_, text := api.CodeOf(err)
	return text
}

func joined(addresses []string) string { return strings.Join(addresses, ",") }

func listed(addresses string) []string {
	return strings.FieldsFunc(addresses, func(r rune) bool { return r == ',' })
}
