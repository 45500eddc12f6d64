package stops

import (
	"testing"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

func TestNoCellIsEmpty(t *testing.T) {
	for row, effects := range table {
		for column, e := range effects {
			if e == 0 {
				t.Errorf("row %d says nothing about the work %d", row, column)
			}
		}
		if e := effects[HostStop]; e != goes && e != waits && e != cancels {
			t.Errorf("row %d refuses a reboot", row)
		}
	}
}

func TestLevels(t *testing.T) {
	for name, c := range map[string]struct {
		claimed []Job
		want    map[string]Level
	}{
		"at rest":   {nil, map[string]Level{"a": Redundancy, "b": Redundancy, "observer": Nothing}},
		"a backup":  {[]Job{{Work: Backup, Address: "b"}}, map[string]Level{"b": RunningWork, "c": Redundancy}},
		"a donor":   {[]Job{{Work: Clone, Address: "observer", Donor: "c"}}, map[string]Level{"b": Redundancy, "c": RunningWork, "observer": RunningWork}},
		"a restart": {[]Job{{Work: Restart, Address: "c"}}, map[string]Level{"a": Writes, "b": Writes, "observer": Nothing}},
	} {
		g := Group{Claimed: c.claimed, Servers: map[string]Server{}, HostGroup: &fsm.HostGroup{
			Datasources: []string{"a", "b", "c", "observer"}, Settings: fsm.Settings{AutoFailover: true, EnableSwitch: true},
			Recorded: []fsm.Recorded{{Address: "b", State: fsm.ReplicaMember}, {Address: "c", State: fsm.ReplicaMember}},
		}}
		for address, apart := range map[string]string{"a": "", "b": "", "c": "", "observer": fsm.ApartObserver} {
			g.Servers[address] = Server{Fresh: true, Apart: apart, AgentHeartbeatRequest: &api.AgentHeartbeatRequest{
				MySQL: api.MySQLStatus{Status: 1}, Source: "a", Receiving: true, SemiSync: api.SemiSync{Source: true, Replica: apart == ""},
			}}
		}
		for address, want := range c.want {
			if got := g.Cost(address); got.Level != want {
				t.Errorf("%s: the stop of %s costs %+v, want level %d", name, address, got, want)
			}
		}
	}
}
