package agent

import (
	"errors"
	"testing"

	"github.com/zerokeeper/zero/transport/api"
)

// TestRealCatchUp (R19, R27): b catches up from c in a group's first failover, which is then rolled back.
func TestRealCatchUp(t *testing.T) {
	nodes := fleet(t, 3)
	a, b, c := nodes[0], nodes[1], nodes[2]
	say := func(s api.Stamp, open bool) {
		for _, n := range nodes {
			g := grant(s, 0, a.me.Address, open)
			g.Primary, g.Acknowledge = a.me, true
			n.keeper.set(func() { n.keeper.grants = []api.Grant{g} })
		}
	}
	b.replicate(t, a)
	c.replicate(t, a)
	say(stamp(0, api.StepIdle), true)
	for _, n := range nodes {
		n.run(n.keeper)
	}
	eventually(t, "the primary is writable", func() bool { return a.keeper.last().Role == "primary" })
	a.awaitAcknowledgers(t, 2)
	a.exec(t, "CREATE DATABASE app; CREATE TABLE app.t(id INT PRIMARY KEY)")

	stopping, catchingUp := stamp(1, api.StepStopping), stamp(1, api.StepCatchingUp)
	stop := api.StopReceivingDatasourceRequest{HostGroup: "orders", Primary: a.me}
	say(stopping, true)
	b.order(t, stopping, api.PrepareDatasource, api.PrepareDatasourceRequest{HostGroup: "orders", Candidate: b.me})
	b.order(t, stopping, api.StopReceivingDatasource, stop)
	a.exec(t, "INSERT INTO app.t VALUES (1)")
	want := c.order(t, catchingUp, api.StopReceivingDatasource, stop).Received

	refused := func(n *node, s api.Stamp, source *node, code api.Code) {
		t.Helper()
		_, err := n.give(s, api.CatchUpDatasource, api.CatchUpDatasourceRequest{HostGroup: "orders", Candidate: n.me, Source: source.me, GTID: want, TimeoutMS: 60_000})
		if !errors.Is(err, &api.Error{Code: code}) {
			t.Errorf("%s from %s at %s: %v, want code %d", n.me.Address, source.me.Address, s, err, code)
		}
	}
	refused(b, catchingUp, a, api.BadRequest)
	refused(c, catchingUp, b, api.NotPrepared)
	c.order(t, catchingUp, api.SupplyDatasource, api.SupplyDatasourceRequest{HostGroup: "orders", Source: c.me, TimeoutMS: 60_000})
	got := b.order(t, catchingUp, api.CatchUpDatasource, api.CatchUpDatasourceRequest{HostGroup: "orders", Candidate: b.me, Source: c.me, GTID: want, TimeoutMS: 60_000})
	if got.Applied != want || got.HighWater != want || got.Receiving || got.Source != c.me.Address || b.value(t, "SELECT COUNT(*) FROM app.t") != "1" {
		t.Errorf("caught up to %s: %+v", want, got)
	}
	if again := b.order(t, catchingUp, api.StopReceivingDatasource, stop); again.Received != want {
		t.Errorf("a new leader is told %+v, want %s", again, want)
	}

	say(stamp(1, api.StepIdle), true) // every order of the rollback is lost
	eventually(t, "the candidate follows the primary again", func() bool {
		beat := b.keeper.last()
		return beat.Source == a.me.Address && beat.Receiving && beat.Unfit == ""
	})
	a.awaitAcknowledgers(t, 2)
	refused(b, catchingUp, c, api.StaleGeneration)

	// The next failover is rolled back with a row in the candidate's relay log that no running server has.
	stopping, catchingUp = stamp(2, api.StepStopping), stamp(2, api.StepCatchingUp)
	say(stopping, true)
	b.order(t, stopping, api.PrepareDatasource, api.PrepareDatasourceRequest{HostGroup: "orders", Candidate: b.me})
	b.order(t, stopping, api.StopReceivingDatasource, stop)
	holder, err := b.root.Conn(t.Context())
	ok(t, err)
	defer holder.Close()
	_, err = holder.ExecContext(t.Context(), "LOCK TABLES app.t READ")
	ok(t, err)
	a.exec(t, "INSERT INTO app.t VALUES (2)")
	want = c.order(t, catchingUp, api.SupplyDatasource, api.SupplyDatasourceRequest{HostGroup: "orders", Source: c.me, TimeoutMS: 60_000}).Applied
	a.mariadb.Kill()
	eventually(t, "the candidate has fetched the row", func() bool {
		_, err := b.give(catchingUp, api.CatchUpDatasource, api.CatchUpDatasourceRequest{HostGroup: "orders", Candidate: b.me, Source: c.me, GTID: want, TimeoutMS: 1})
		return err == nil || b.keeper.last().HighWater == want
	})
	c.mariadb.Kill()
	say(stamp(2, api.StepIdle), true)
	eventually(t, "it turns to the primary with that row", func() bool {
		s, err := b.server.Probe(t.Context())
		return err == nil && s.Replication.Source() == a.me.Address && s.GTIDSlavePos == want
	})
}
