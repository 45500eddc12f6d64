package replicas

import (
	"testing"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/fleet"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

// TestFullDiskLeavesTheRecord under the conditions of a dead replica, and returns when it has room.
func TestFullDiskLeavesTheRecord(t *testing.T) {
	type beats struct{ primary, full, other fleet.AgentBeat }
	found := func(kind finding.Kind) *api.Rehearsal {
		return &api.Rehearsal{Findings: []api.Finding{kind.New("no room")}}
	}
	const member, leaving, joining, other = fsm.ReplicaMember, fsm.ReplicaLeaving, fsm.ReplicaJoining, "other:3306"
	for _, c := range []struct {
		name, from, to string
		change         func(*beats)
	}{
		{"the agent's disk", member, leaving, func(*beats) {}},
		{"the binary log's disk", member, leaving, func(b *beats) { b.full.Rehearsal, b.full.StalledMS = nil, 5000 }},
		{"the relay log's disk", member, leaving, func(b *beats) { b.full.Rehearsal, b.full.HeardMS = found(finding.ServerDisk), 5000 }},
		{"nearly full", member, member, func(b *beats) { b.full.Rehearsal = found(finding.ServerDisk) }},
		{"the other is full too", member, member, func(b *beats) { b.other.Rehearsal = b.full.Rehearsal }},
		{"the other is behind", member, member, func(b *beats) { b.other.Received = "0-1-8" }},
		{"the primary is dead", member, member, func(b *beats) { b.primary.Dead = true }},
		{"still connected", leaving, leaving, func(*beats) {}},
		{"it may have the only copy", leaving, leaving, func(b *beats) { b.primary.SemiSync.Absent = map[string]string{db1: "0-1-10"} }},
		{"disconnected", leaving, "", func(b *beats) { b.primary.SemiSync.Absent = map[string]string{db1: "0-1-9"} }},
		{"still full", "", "", func(*beats) {}},
		{"commits wait", "", joining, func(b *beats) { b.primary.SemiSync = api.SemiSync{Managed: true, Waiting: 1, WaitMS: 5000} }},
		{"room again", "", joining, func(b *beats) { b.full.Rehearsal = nil }},
	} {
		primary := fleet.AgentBeat{Contact: fleet.Contact{Heard: true}, PositionBefore: "0-1-9", Unmoved: time.Minute}
		primary.MySQL.Status = 1
		replica := primary
		replica.ReadOnly, replica.Receiving, replica.SemiSync.Replica, replica.Source, replica.Received = true, true, true, db0, "0-1-9"
		b := beats{primary, replica, replica}
		b.full.Rehearsal = found(finding.AgentDisk)
		c.change(&b)
		g := &fsm.HostGroup{Datasources: []string{db0, db1, other}, Recorded: []fsm.Recorded{{Address: other, State: member}}}
		if c.from != "" {
			g.Recorded = append(g.Recorded, fsm.Recorded{Address: db1, State: c.from})
		}
		v := recordView{group: g, primary: db0, beats: map[string]fleet.AgentBeat{db0: b.primary, db1: b.full, other: b.other}}
		if to, why := v.replica(db1); to != c.to {
			t.Errorf("%s: %q becomes %q, want %q: %s", c.name, c.from, to, c.to, why)
		}
	}
}
