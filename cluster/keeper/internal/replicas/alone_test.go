package replicas

import (
	"testing"

	"github.com/zerokeeper/zero/cluster/keeper/internal/fleet"
	"github.com/zerokeeper/zero/cluster/keeper/internal/position"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// pair is a group with write_alone, whose replica acknowledges and has everything.
type pair struct {
	recordView
	p, r fleet.AgentBeat
}

func newPair(d fsm.Degraded) *pair {
	beat := fleet.AgentBeat{Contact: fleet.Contact{Heard: true}, PositionBefore: "0-1-5"}
	beat.MySQL.Status, beat.Started, beat.Position = 1, 100, "0-1-5"
	beat.SemiSync = api.SemiSync{Managed: true, Source: true, Replica: true, Clients: 1, Acted: api.Moment{Index: 7}}
	s := &pair{p: beat, r: beat}
	s.r.Source, s.r.Receiving, s.r.Received = db0, true, "0-1-5"
	s.primary, s.target = db0, target{restoration: restoration{7, 100}, position: "0-1-5"}
	s.group = &fsm.HostGroup{
		Datasources: []string{db0, db1}, Recorded: []fsm.Recorded{{Address: db1, State: fsm.ReplicaMember}},
		Settings: fsm.Settings{WriteAlone: true, AutoFailover: true}, Degraded: d,
	}
	return s
}

// R44
func TestWritingAloneBeginsAndEnds(t *testing.T) {
	var whole fsm.Degraded
	alone, restoring := fsm.Degraded{Since: 1, Index: 7, Alone: true}, fsm.Degraded{Since: 1, Index: 7, Alone: true, Restoring: true}
	for name, c := range map[string]struct {
		from   fsm.Degraded
		change func(*pair)
		want   string
	}{
		"all is well":          {whole, func(*pair) {}, ""},
		"stuck commits":        {whole, func(s *pair) { s.p.SemiSync.Waiting, s.p.SemiSync.WaitMS = 1, 1000 }, fsm.SemiSyncOff},
		"dead replica":         {whole, func(s *pair) { s.r.Dead = true }, fsm.SemiSyncOff},
		"dead replica, no key": {whole, func(s *pair) { s.r.Dead, s.group.Settings.WriteAlone = true, false }, ""},
		"stopping replica":     {whole, func(s *pair) { s.r.Stopping = "1" }, fsm.SemiSyncOff},
		"both stop":            {whole, func(s *pair) { s.r.Stopping, s.p.Stopping = "1", "1" }, ""},
		"silent agent":         {whole, func(s *pair) { s.r.Silent = true }, ""},
		"silent host":          {whole, func(s *pair) { s.r.Silent, s.p.SemiSync.Clients = true, 0 }, fsm.SemiSyncOff},
		"held primary":         {whole, func(s *pair) { s.r.Dead, s.p.ReadOnly = true, true }, ""},
		"uncopied primary":     {whole, func(s *pair) { s.uncopied, s.p.ReadOnly = true, true }, fsm.SemiSyncOff},
		"return":               {alone, func(*pair) {}, fsm.SemiSyncRestoring},
		"not stopped yet":      {alone, func(s *pair) { s.r.Stopping = "1" }, ""},
		"caught up":            {restoring, func(*pair) {}, fsm.SemiSyncOn},
		"behind":               {restoring, func(s *pair) { s.target.position = "0-1-6" }, ""},
		"behind, no key":       {restoring, func(s *pair) { s.target.position, s.group.Settings.WriteAlone = "0-1-6", false }, ""},
		"late agent":           {restoring, func(s *pair) { s.p.SemiSync.Acted.Index-- }, ""},
		"earlier try":          {restoring, func(s *pair) { s.target.index-- }, ""},
		"earlier process":      {restoring, func(s *pair) { s.p.Started++ }, ""},
	} {
		s, got := newPair(c.from), ""
		c.change(s)
		s.beats = map[string]fleet.AgentBeat{db0: s.p, db1: s.r}
		if next := s.degraded(); next != nil {
			got = next.To
		}
		if got != c.want {
			t.Errorf("%s: semi-sync becomes %q, want %q", name, got, c.want)
		}
	}
}

// R44
func TestLoneWriterRestartsWithoutItsReplica(t *testing.T) {
	has := position.Read("0-1-5")
	for name, c := range map[string]struct {
		facts              restartFacts
		admitted, uncopied bool
	}{
		"synced":                {restartFacts{wroteAlone: true, synced: true, patient: true}, true, false},
		"unsynced":              {restartFacts{wroteAlone: true}, false, false},
		"older image":           {restartFacts{wroteAlone: true, synced: true, received: position.Read("0-1-6")}, false, false},
		"not alone":             {restartFacts{synced: true}, false, false},
		"only uncopied":         {restartFacts{uncopied: true, lastSeen: has}, false, true},
		"uncopied and unproven": {restartFacts{uncopied: true}, false, false},
	} {
		c.facts.atStart, c.facts.now, c.facts.silent = has, has, []string{db1}
		if v := c.facts.judge(); v.admitted != c.admitted || v.skip != c.admitted || v.uncopied != c.uncopied {
			t.Errorf("%s: %+v", name, v)
		}
	}
}
