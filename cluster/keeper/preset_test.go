package keeper

import (
	"slices"
	"testing"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// presetting returns a world whose agents know PresetSourceDatasource. report changes the heartbeats of one agent, and may be nil.
func presetting(t *testing.T, agent int, report func(*api.AgentHeartbeatRequest)) *rig {
	f := world(t, 1, plainDocument, tuning{})
	f.agents[agent].set(func(a *actor) { a.says = report })
	for _, a := range f.agents {
		a.on(api.PresetSourceDatasource, says(api.AgentState{}))
		a.beat()
		a.beat() // reports what the first answer has changed
	}
	return f
}

// TestPresetSource: one replica gets its next source before writes are held, and only while the candidate acknowledges.
func TestPresetSource(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		agent  int
		report func(*api.AgentHeartbeatRequest)
	}{
		"all is well":                        {},
		"commits wait for no replica":        {0, func(b *api.AgentHeartbeatRequest) { b.SemiSync.Source = false }},
		"the candidate does not receive":     {1, func(b *api.AgentHeartbeatRequest) { b.Receiving = false }},
		"the candidate does not acknowledge": {1, func(b *api.AgentHeartbeatRequest) { b.SemiSync.Replica = false }},
		"the replica is delayed":             {2, func(b *api.AgentHeartbeatRequest) { b.DelayS = 60 }},
		"the replica lags":                   {2, func(b *api.AgentHeartbeatRequest) { b.LagMS = 5000 }},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := presetting(t, test.agent, test.report)
			wantStates(t, f.ended(f.startSwitch(1)), wayDone...)
			got := f.tape.of(api.PresetSourceDatasource)
			if test.report != nil {
				if len(got) > 0 {
					t.Errorf("ordered %v", got)
				}
				return
			}
			if len(got) != 1 || got[0].to != "a2" || got[0].stamp.Step != api.StepRequested {
				t.Fatalf("ordered %v, want a2 once before stopping", got)
			}
			wantBody(t, got[0], api.SourceDatasourceRequest{
				HostGroup: "orders", Replica: api.Datasource{Address: db2, ServerID: "server-2"}, Source: api.Datasource{Address: db1, ServerID: "server-1"},
			})
			if !slices.ContainsFunc(f.tape.of(api.FollowDatasource), func(g given) bool { return g.to == "a2" && g.stamp.Step == api.StepPromoting }) {
				t.Errorf("a2 was not started after the commit: %v", f.tape)
			}
		})
	}
}

// TestPresetSourceFails: the switch goes on, and a rollback restores the replica, which may have stopped.
func TestPresetSourceFails(t *testing.T) {
	t.Parallel()
	f := presetting(t, 0, nil)
	f.agents[2].on(api.PresetSourceDatasource, refuses(api.BinlogInconsistent, "the applier is behind"))
	f.proxies[0].on(api.StopWritingProxyDatasource, refuses(api.DrainTimeout, "1 in flight"))
	wantStates(t, f.ended(f.startSwitch(1)), undoneFrom(fsm.StateStopping)...)
	got := f.tape.of(api.RestoreSourceDatasource)
	if len(got) != 1 || got[0].to != "a2" || got[0].stamp.Step != api.StepRollingBack {
		t.Fatalf("ordered %v, want a2 once in the rollback", got)
	}
	wantBody(t, got[0], api.SourceDatasourceRequest{
		HostGroup: "orders", Replica: api.Datasource{Address: db2, ServerID: "server-2"}, Source: api.Datasource{Address: db0, ServerID: "server-0"},
	})
}

// TestFailoverPresetsNothing: every replica keeps its relay log and its source until the positions are compared (R19).
func TestFailoverPresetsNothing(t *testing.T) {
	t.Parallel()
	f := presetting(t, 0, nil)
	wantStates(t, f.ended(f.failOver(1, "")), wayDone...)
	if got := f.tape.of(api.PresetSourceDatasource); len(got) > 0 {
		t.Errorf("ordered %v", got)
	}
}
