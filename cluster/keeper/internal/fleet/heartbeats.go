package fleet

import (
	"context"
	"maps"
	"slices"

	"github.com/zerokeeper/zero/cluster/keeper/internal/propose"
	"github.com/zerokeeper/zero/cluster/keeper/internal/scope"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/lease"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/wire"
)

// ProxyHeartbeat keeps the proxy listed and answers with its grants. Only changes go through the log.
func (s *Server) ProxyHeartbeat(ctx context.Context, c *rpc.Request[api.ProxyHeartbeatRequest]) (api.HeartbeatAnswer, error) {
	if err := s.env.Leads(); err != nil {
		return api.HeartbeatAnswer{}, err
	}
	if known := []string{api.StatusReady, api.StatusUp, api.StatusLost, api.StatusUnreg}; !slices.Contains(known, c.Body.Status) {
		return api.HeartbeatAnswer{}, api.Errorf(api.BadRequest, "%s: no status %q: one of %v", c.Raw.Name, c.Body.Status, known)
	}
	if scope.IsLocal(c.Caller) {
		c.Body.Stamps = nil // R46: a high one would freeze its group
	}
	s.noteConfirmed(c.Caller, c.Body.Confirmed) // before the proxy counts as heard
	take := s.beatNamed
	if s.staysBeside(ctx, c.Caller, c.Body) {
		take = s.beatBeside
	} else if err := s.fleet.Names.claim(ctx, c.Caller, false); err != nil {
		return api.HeartbeatAnswer{}, err
	}
	received := lease.Now()
	if err := take(ctx, c.Caller, c.Body); err != nil {
		return api.HeartbeatAnswer{}, err
	}
	answer, err := s.fleet.Leases.grantProxy(ctx, c.Caller, received, c.Body.ClientsWait, func(state *fsm.State, leaving bool) (api.HeartbeatAnswer, []string) {
		return s.proxyAnswer(state, c.Caller, c.Body, leaving)
	})
	answer.KnowsReload, answer.OldKeepers = true, s.keepersWithoutReload()
	if !scope.IsLocal(c.Caller) {
		answer.Addresses = s.addressOrders(c.Caller.Hello.Cluster, c.Body)
	}
	if c.Body.AsksOthers {
		answer.Others = s.others(c.Caller)
	}
	return s.withVoters(answer, err)
}

// noteConfirmed passes on a proxy's confirmed positions.
func (s *Server) noteConfirmed(who wire.Principal, all api.ConfirmedByGroup) {
	for group, report := range all {
		s.Replicas.NoteConfirmed(who.Hello.Cluster, group, report)
	}
}

// beatNamed takes the heartbeat of the process that has a proxy's name.
func (s *Server) beatNamed(ctx context.Context, who wire.Principal, beat api.ProxyHeartbeatRequest) error {
	hello := who.Hello
	row, instance := callersRows(s.env.Store.State(), who) // a row of the name may belong to the previous process
	switch {
	case row == nil && beat.Status == api.StatusReady:
		if err := s.register(ctx, &wire.Request{}, who, beat.Address, beat.Version); err != nil {
			return err
		}
	case row == nil && beat.Status == api.StatusUp:
		// An unlisted proxy that reports up must fetch its configuration first.
		s.Configs.Activate(hello.Cluster, who.ID)
	}
	s.fleet.Presence.beatProxy(ProxyKey(hello.Cluster, who.ID), beat)
	if now := s.env.Store.State().Proxy(hello.Cluster, who.ID); row != nil && now != nil && now.Incarnation == row.Incarnation {
		row = now // the proxy may have been marked lost meanwhile
	}
	if err := s.heardAll(ctx, hello.Cluster, who.ID, beat.Stamps); err != nil { // R25
		return err
	}
	if row == nil || row.Status == fsm.StatusUnreg {
		return nil
	}
	if err := s.followProxy(ctx, row, beat); err != nil || instance == nil {
		return err
	}
	return s.unlistInstance(ctx, instance)
}

// withVoters adds the keepers to which a daemon rehearses its routes, and says whether its checks may rest.
func (s *Server) withVoters(answer api.HeartbeatAnswer, err error) (api.HeartbeatAnswer, error) {
	if err == nil {
		answer.Voters, answer.Rest = api.Voters(s.env.Members()), s.fleet.Attention.Rests()
	}
	return answer, err
}

// followProxy records changes of a proxy's status and applied configuration.
func (s *Server) followProxy(ctx context.Context, row *fsm.Proxy, beat api.ProxyHeartbeatRequest) error {
	if beat.Status == fsm.StatusUnreg { // the proxy has left; the list is behind
		return s.unregister(ctx, &wire.Request{}, row.Cluster, row.ID, "it says so", true, true)
	}
	if row.Status == fsm.StatusLost || (row.Status == fsm.StatusReady && beat.Status == api.StatusUp) {
		if err := propose.Report(ctx, s.env, &fsm.SetProxyStatus{Cluster: row.Cluster, ID: row.ID, From: row.Status, To: fsm.StatusUp}); err != nil {
			return err
		}
		s.env.Log.Info("proxy up", "cluster", row.Cluster, "proxy", row.ID, "was", row.Status)
	}
	if beat.ConfVersion != row.ConfVersion || beat.ConfError != row.ConfError {
		ack := &fsm.AckConfig{Cluster: row.Cluster, ID: row.ID, Incarnation: row.Incarnation, ConfigID: beat.ConfVersion, Error: beat.ConfError}
		if err := propose.Report(ctx, s.env, ack); err != nil {
			return err
		}
	}
	s.Configs.Offer(row, beat)
	return nil
}

// AgentHeartbeat registers the agent and answers with the grant for its datasource.
func (s *Server) AgentHeartbeat(ctx context.Context, c *rpc.Request[api.AgentHeartbeatRequest]) (api.HeartbeatAnswer, error) {
	if err := s.env.Leads(); err != nil {
		return api.HeartbeatAnswer{}, err
	}
	hello := c.Caller.Hello
	if c.Body.Address != hello.Address {
		return api.HeartbeatAnswer{}, api.Errorf(api.BadRequest, "agent %s said Hello for server %s, but sends heartbeats for %s", c.Caller.ID, hello.Address, c.Body.Address)
	}
	if err := s.fleet.Names.claim(ctx, c.Caller, c.Body.Twin); err != nil {
		return api.HeartbeatAnswer{}, err
	}
	received := lease.Now()
	group, _ := s.env.Store.State().GroupOf(c.Body.Address)
	c.Body = withoutData(group, withoutPart(group, c.Body))
	s.fleet.Presence.beatAgent(c.Body.Address, c.Body)
	if err := s.heardAgent(ctx, c.Caller, c.Body); err != nil { // R25
		return api.HeartbeatAnswer{}, err
	}
	if err := s.Replicas.Observe(ctx, c.Body); err != nil {
		return api.HeartbeatAnswer{}, err
	}
	if err := s.followAgent(ctx, c.Caller, c.Body); err != nil {
		return api.HeartbeatAnswer{}, err
	}
	if g, i := s.env.Store.State().GroupOf(c.Body.Address); c.Body.Dead && g != nil && i == g.Writable && g.OpenSwitch == "" && !g.Rewind.Holds() {
		s.fleet.ReplayHolds.notePrimary(g.Name, c.Body.Address, true)
		// A dead server needs no lease. Ask again at once, because a failover needs several such reports in a row.
		soon := max(s.times.HeartbeatInterval.Milliseconds()/16, 1)
		return s.withVoters(api.HeartbeatAnswer{Seq: c.Body.Seq, Status: fsm.StatusUp, IntervalMS: soon, Grants: []api.Grant{}, NoFailover: s.noFailoverSoon(s.env.Store.State(), c.Body)}, nil)
	}
	by := process{agentHolder(c.Body.Address), hello.Incarnation}
	return s.withVoters(s.fleet.Leases.grant(ctx, by, received, func(state *fsm.State, _ bool) (api.HeartbeatAnswer, []string) {
		answer, groups := s.agentAnswer(state, c.Body.Address, hello.Incarnation, c.Body.Seq)
		answer.NoFailover = s.noFailoverSoon(state, c.Body)
		return answer, groups
	}))
}

// heardAgent passes on an agent's stamp, unless its certificate is for a server of another host group.
// A server of no known group is heard: it may have joined after the snapshot that the keepers were restored from.
func (s *Server) heardAgent(ctx context.Context, who wire.Principal, beat api.AgentHeartbeatRequest) error {
	if g, _ := s.env.Store.State().GroupOf(beat.Address); who.Identity != nil && g != nil && g.Name != beat.HostGroup {
		return nil
	}
	return s.Stamps.Heard(ctx, beat.HostGroup, beat.Stamp, "the agent of "+beat.Address)
}

// heardAll passes on each stamp that a proxy reports for its cluster.
func (s *Server) heardAll(ctx context.Context, cluster, id string, stamps map[string]api.Stamp) error {
	state := s.env.Store.State()
	for _, name := range slices.Sorted(maps.Keys(stamps)) {
		if g := state.Group(name); g == nil || g.Cluster != cluster {
			continue
		}
		if err := s.Stamps.Heard(ctx, name, stamps[name], "proxy "+id); err != nil {
			return err
		}
	}
	return nil
}

// followAgent records a new or changed agent, and the return of a lost one.
func (s *Server) followAgent(ctx context.Context, who wire.Principal, beat api.AgentHeartbeatRequest) error {
	row := s.env.Store.State().Agent(beat.Address)
	want := fsm.RegisterAgent{
		Address: beat.Address, ID: who.ID, Listen: beat.Listen, Version: beat.Version, ServerID: beat.ServerID, Incarnation: who.Hello.Incarnation,
		Zone: beat.Zone,
	}
	if row != nil && want.ServerID == "" {
		want.ServerID = row.ServerID
	}
	if g, _ := s.env.Store.State().GroupOf(beat.Address); g != nil && g.IsMySQL() { // only then do all keepers know the field
		if want.ServerUUID = beat.ServerUUID; row != nil && want.ServerUUID == "" {
			want.ServerUUID = row.ServerUUID
		}
	}
	if row == nil || want != registered(row) {
		if row != nil && row.ServerID != "" && want.ServerID != row.ServerID {
			s.env.Log.Warn("another server answers at a configured server's address", "datasource", row.Address, "was", row.ServerID, "is", want.ServerID)
		}
		if err := propose.Report(ctx, s.env, &want); err != nil {
			return err
		}
		s.env.Log.Info("agent registered", "datasource", want.Address, "agent", want.ID)
	} else if row.Status == fsm.StatusLost {
		if err := propose.Report(ctx, s.env, &fsm.SetAgentStatus{Address: row.Address, Incarnation: row.Incarnation, Status: fsm.StatusUp}); err != nil {
			return err
		}
		s.env.Log.Info("agent up", "datasource", row.Address)
	}
	return nil
}

// registered returns the command that would write an agent's row as it is.
func registered(row *fsm.Agent) fsm.RegisterAgent {
	return fsm.RegisterAgent{
		Address: row.Address, ID: row.ID, Listen: row.Listen, Version: row.Version, ServerID: row.ServerID, Incarnation: row.Incarnation, Zone: row.Zone,
		ServerUUID: row.ServerUUID,
	}
}
