package tasks

import (
	"testing"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

func TestPrimaryClosesOnlyWithoutAReplica(t *testing.T) {
	able := on("a", func(s *server) { s.Tasks.CanRepair = true })
	key := all(able, func(v *view) { v.group.Settings.CloneAlone = true })
	alone, last := on("bc", dead), on("x", func(s *server) { s.Receiving, s.SemiSync.Replica = true, true })
	stuck := on("a", func(s *server) { s.SemiSync.Waiting, s.SemiSync.WaitMS = 1, 1000 })
	for name, c := range map[string]struct {
		change      change
		asked, want bool
	}{
		"alone":                         {all(key, alone, stuck), false, true},
		"without the key":               {all(able, alone, stuck), false, false},
		"another replica":               {key, true, false},
		"the recipient acknowledges":    {all(key, alone, last), false, false},
		"an operator accepts the pause": {all(able, alone, last), true, true},
		"only agents are silent":        {all(key, on("bc", silent), on("a", func(s *server) { s.SemiSync.Clients = 2 })), false, false},
		"an older agent":                {alone, true, false},
		"available":                     {all(key, alone, func(v *view) { v.group.Settings.Policy = fsm.PolicyAvailable }), true, false},
	} {
		v := night(c.change).closingFor("x", c.asked)
		if donor, err := v.plan("x", ""); v.closing != c.want || c.want && donor != "a" {
			t.Errorf("%s: closing is %v, the donor %q, %v", name, v.closing, donor, err)
		}
	}
}

func TestCancelInPlaceNeedsForce(t *testing.T) {
	running := all(had("x", fsm.TaskClone, fsm.TaskRunning, 0), on("x", reports("t", api.TaskRunning)))
	decide(t, func(v view) (string, error) { return "", v.mayCancel(v.tasks[0]) }, []decision{
		{"the old data stays", running, ""},
		{"no room", all(running, on("x", func(s *server) { s.Tasks.Reports[0].InPlace = "no room" })), "(no room): add --force"},
	})
}

func TestMayRepair(t *testing.T) {
	able := on("x", func(s *server) { s.Tasks.CanRepair, s.Tasks.CanRestart = true, true })
	mysql := all(able, switched(api.FlavorMySQL, 0))
	decide(t, func(v view) (string, error) {
		return "", v.mayRepair(api.RepairRequest{ID: "i", Address: "x", Kind: api.RepairUUID})
	}, []decision{
		{"MySQL", mysql, ""},
		{"MariaDB", able, "no server_uuid"},
		{"an older agent", all(), "upgrade it"},
		{"silent", all(mysql, on("x", silent)), "start the agent"},
		{"switch", all(mysql, switching), "is open"},
		{"clone", all(mysql, on("x", reports("t", api.TaskRunning))), "is running"},
	})
}
