package configs

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/cluster/keeper/internal/envtest"
	"github.com/zerokeeper/zero/cluster/keeper/internal/fleet"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/conf"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/wire"
)

const (
	noEdition  = "basic: {config_name: site, user: probe}\nhost_groups: [{name: g, write: 'a:1, b:1'}]\n"
	editionOne = "edition: 1\n" + noEdition
	noClones   = "switch: {auto_clone: false}\n"
)

// site has keeper k1, proxy p1, and an agent for a:1. The server b:1 has never had one.
type site struct {
	*Publisher
	store   *envtest.Store
	level   uint32
	knows   map[string]int // the editions of those who are heard
	refusal error          // the proxy's answer
}

func (s *site) Agent(address string) (b fleet.AgentBeat) {
	b.KnowsEdition, b.Heard = s.knows[address]
	return b
}

func (s *site) Proxy(p *fsm.Proxy) (b fleet.ProxyBeat) {
	b.KnowsEdition, b.Heard = s.knows[p.ID]
	return b
}

func (*site) Active(state *fsm.State, cluster string) []*fsm.Proxy { return state.Proxies(cluster) }

func (*site) HasProxy(*fsm.Proxy) bool { return true }

func (s *site) OrderProxy(context.Context, *fsm.Proxy, string, wire.Meta, any, any) error {
	return s.refusal
}

func newSite(t *testing.T, first string) *site {
	env, store := envtest.New(t)
	s := &site{store: store, level: fsm.FeatureLevel(), knows: map[string]int{"p1": 1, "a:1": 1}}
	env.Members = func() []api.Member { return []api.Member{{Name: "k1", FeatureLevel: s.level}} }
	s.Publisher = New(Needs{
		Env: env, Dev: true, Voters: s, Presence: s, Connections: s, Settled: store.Linearizable,
		Background: func(task func(context.Context, uint64)) bool {
			task(t.Context(), envtest.Term)
			return true
		},
	})
	store.Must(&fsm.RaiseFeatureLevel{Level: s.level})
	s.tryPush(t, first, "", nil)
	store.Must(&fsm.RegisterProxy{Cluster: "site", ID: "p1", Address: "p1:3307", Incarnation: "1"})
	store.Must(&fsm.RegisterAgent{Address: "a:1", ID: "a", Incarnation: "1"})
	return s
}

func (s *site) tryPush(t *testing.T, content, allow string, want error, says ...string) {
	t.Helper()
	_, err := s.push(t.Context(), &rpc.Request[api.ConfigPushRequest]{Raw: new(wire.Request), Body: api.ConfigPushRequest{Content: content, Allow: allow}})
	if !errors.Is(err, want) {
		t.Fatalf("the push gives %v, want %v", err, want)
	}
	for _, text := range says {
		if !strings.Contains(fmt.Sprint(err), text) {
			t.Errorf("%q is not in %v", text, err)
		}
	}
}

func TestRaisingWaitsForEveryProgram(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		s := newSite(t, noEdition)
		s.level, s.knows = 18, map[string]int{"p1": 0, "a:1": 0}
		s.tryPush(t, editionOne, "delete-data", api.ErrUpgradeFirst, "upgrade keeper k1", "upgrade proxy p1", "upgrade the agent of a:1")
		s.level, s.knows = 19, nil
		s.tryPush(t, editionOne, "delete-data", api.ErrUpgradeFirst, "silent proxy p1", "silent agent of a:1")
		s.knows = map[string]int{"p1": 1, "a:1": 2}
		s.tryPush(t, editionOne, "delete-data", nil)
		if got := s.store.State().Group("g").Settings; got.Edition != 1 || !got.AutoFailover || string(s.store.State().LiveConfig("site").Content) != editionOne {
			t.Errorf("the settings are %+v", got)
		}
		s.knows = map[string]int{"p1": 0} // later, neither an old nor a silent program blocks a change
		s.tryPush(t, editionOne+noClones, "", nil)
	})
}

func TestNoWayAroundConsent(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		s := newSite(t, editionOne)
		s.tryPush(t, noEdition, "", nil)
		s.tryPush(t, editionOne, "", api.ErrConflict, "switch.auto_clone for g", "--allow delete-data")
		s.tryPush(t, editionOne, "admit-accounts", api.ErrConflict)
		s.tryPush(t, editionOne+noClones, "", nil)
		s.tryPush(t, editionOne, "", api.ErrConflict)
		back := &rpc.Request[api.ConfigRollbackRequest]{Raw: new(wire.Request), Body: api.ConfigRollbackRequest{Cluster: "site", ConfigID: "1.0.0"}}
		if _, err := s.rollback(t.Context(), back); !errors.Is(err, api.ErrConflict) {
			t.Errorf("a rollback without consent: %v", err)
		}
		back.Body.Allow = "admit-accounts,delete-data"
		if _, err := s.rollback(t.Context(), back); err != nil {
			t.Errorf("a rollback with consent: %v", err)
		}
	})
}

func TestUndoRestoresTheEdition(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		s := newSite(t, editionOne)
		s.knows, s.refusal = nil, api.Errorf(api.ConfigCheck, "no")
		s.tryPush(t, noEdition, "", nil)
		if live := s.store.State().LiveConfig("site"); live.Of != "1.0.0" {
			t.Errorf("live is\n%s", live.Content)
		}
	})
}

func TestEachEditionHasItsFeatureLevel(t *testing.T) {
	var last uint32
	for edition := range conf.NewestEdition + 1 {
		level, _ := fsm.Needs(fsm.Header{}, &fsm.PublishConfig{Groups: []fsm.GroupSpec{{Settings: fsm.Settings{Edition: edition}}}})
		if level <= last {
			t.Errorf("edition %d needs a new level in editionLevels of package fsm", edition)
		}
		last = level
	}
}
