package agent

import (
	"context"
	"testing"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

// TestRealParking (R27): after a rollback a parked replica returns to the primary, with or without the order to resume.
// It applies what the primary wrote meanwhile, and nothing that the candidate wrote.
func TestRealParking(t *testing.T) {
	nodes := fleet(t, 3)
	a, b, c := nodes[0], nodes[1], nodes[2]
	say := func(s api.Stamp) {
		for _, n := range nodes {
			g := grant(s, 0, a.me.Address, true)
			g.Primary, g.Acknowledge = a.me, true
			n.keeper.set(func() { n.keeper.grants = []api.Grant{g} })
		}
	}
	b.replicate(t, a)
	c.replicate(t, a)
	say(stamp(0, api.StepIdle))
	for _, n := range nodes {
		n.run(n.keeper)
	}
	eventually(t, "the primary is writable", func() bool { return a.keeper.last().Role == "primary" })
	a.awaitAcknowledgers(t, 2)
	a.exec(t, "CREATE DATABASE app")
	applied := func(n *node) bool {
		return n.value(t, "SELECT @@gtid_slave_pos") == a.value(t, "SELECT @@gtid_binlog_pos")
	}
	receives := func(from *node) {
		t.Helper()
		want := from.value(t, "SELECT @@gtid_binlog_pos")
		eventually(t, "the parked replica receives", func() bool { return c.keeper.last().Received == want })
	}
	park := func(generation uint64) {
		t.Helper()
		eventually(t, "the replica offers to park", func() bool { return c.parks(c.server.Status()) && c.keeper.last().Parks })
		eventually(t, "both replicas have applied everything", func() bool { return applied(b) && applied(c) })
		say(stamp(generation, api.StepStopping))
		got := c.order(t, stamp(generation, api.StepStopping), api.ParkDatasource, api.ParkDatasourceRequest{HostGroup: "orders", Replica: c.me, Candidate: b.me})
		if got.Source != b.me.Address || got.SQLRunning != "No" {
			t.Errorf("parked: %+v", got)
		}
		eventually(t, "the heartbeat shows the candidate", func() bool { return c.keeper.last().Source == b.me.Address })
	}

	park(1)
	a.exec(t, "CREATE DATABASE acknowledged")
	receives(a)
	got := c.order(t, stamp(1, api.StepRollingBack), api.ResumeDatasource, api.ResumeDatasourceRequest{HostGroup: "orders", Primary: a.me})
	if got.Source != a.me.Address || !got.Receiving || !applied(c) {
		t.Errorf("resumed: %+v", got)
	}
	say(stamp(1, api.StepIdle))

	park(2)
	b.exec(t, "CREATE DATABASE errant")
	receives(b)
	say(stamp(2, api.StepIdle)) // every order of the rollback is lost
	eventually(t, "the replica follows the primary again", func() bool {
		beat := c.keeper.last()
		return beat.Source == a.me.Address && beat.Receiving && beat.Unfit == ""
	})
	if n := c.value(t, "SELECT COUNT(*) FROM information_schema.SCHEMATA WHERE SCHEMA_NAME = 'errant'"); n != "0" {
		t.Error("the parked replica has applied the candidate's errant transaction")
	}
}

// R27: a parked replica acknowledges the new primary's writes while its agent hears no keeper. Those writes count after the
// commit, whatever has become of the relay log and of the agent. They never count under another primary.
func TestParkedReplicaKeepsItsMark(t *testing.T) {
	const candidate = "127.0.0.9:3306"
	parked := func(t *testing.T) *rig {
		r := newLeased(t, replica())
		for range 2 {
			r.has("0-1-20", "Yes")
			ok(t, r.hear(follows(3, 30)))
		}
		m := r.memory.Get()
		m.Stamp, m.Parked, m.ParkedIn = stamp(4, api.StepStopping), candidate, 4
		ok(t, r.remember(m))
		for _, received := range []string{"0-9-25", "0-1-20"} { // somebody restarts replication
			r.has(received, "Yes")
			r.db.set(func() { r.db.state.Replication.SourceHost, r.db.state.Replication.SourcePort = "127.0.0.9", 3306 })
			r.server.Check(t.Context())
		}
		ended, end := context.WithCancel(t.Context())
		end()
		r.memory.KeepHighWater(ended)
		r = r.restart()
		r.lend()
		r.wantHighWater("0-1-20")
		return r
	}
	simnet.Run(t, "commit", func(t *testing.T) {
		r := parked(t)
		ok(t, r.hear(grant(stamp(4, api.StepIdle), 4, candidate, true)))
		r.wantHighWater("0-9-25")
		r.restart().wantHighWater("0-9-25")
	})
	simnet.Run(t, "a failover asks first", func(t *testing.T) {
		body := api.StopReceivingDatasourceRequest{HostGroup: "orders", Primary: api.Datasource{Address: candidate}}
		got, err := parked(t).give(stamp(5, api.StepCatchingUp), api.StopReceivingDatasource, body)
		if err != nil || got.HighWater != "0-9-25" {
			t.Errorf("the answer has the mark %q: %v", got.HighWater, err)
		}
	})
	simnet.Run(t, "a later commit", func(t *testing.T) {
		r := parked(t)
		ok(t, r.hear(grant(stamp(5, api.StepIdle), 5, candidate, true)))
		if mark := r.heartbeat(1).HighWater; mark == "0-9-25" {
			t.Errorf("the mark is %s, of a switch that was rolled back", mark)
		}
	})
}
