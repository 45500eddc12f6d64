package mysql_test

import (
	"context"
	"errors"

	"github.com/zerokeeper/zero/agent/mysql"
)

// park parks c at b, when both have everything.
func (g *trio) park() {
	g.Helper()
	g.caughtUp(g.a, g.b, g.c)
	r, err := g.c.Park(g.ctx, g.b.source())
	g.holds(err == nil && r.Source() == g.b.Address() && r.IORunning == "Yes" && r.SQLRunning == "No", "Park: %+v, %v", r, err)
}

func (g *trio) parking() {
	g.park()
	g.insert(g.a, 1)
	g.received(g.c, g.a)
	g.has(g.c, "")
	got, err := g.c.Drain(g.ctx, patience) // as when the primary dies in the switch
	g.holds(err == nil && got.Applied == g.state(g.a).GTIDBinlogPos, "Drain of a parked replica: %+v, %v", got, err)
	g.follow(g.c, g.a) // as after a rollback

	g.park()
	g.insert(g.a, 2)
	fence, err := g.a.Fence(g.ctx, mysql.FenceOptions{Bound: patience})
	g.ok(err)
	g.ok(g.b.WaitPosition(g.ctx, fence.Binlog.GTIDBinlogPos, patience))
	g.ok(g.b.StandBy(g.ctx))
	g.promote(g.b)
	g.holds(g.state(g.b).Replication == nil, "the new primary shows a source")
	g.insert(g.b, 3) // only c can acknowledge
	s := g.state(g.b).SemiSync
	g.holds(s.SourceActive && s.Acknowledged > 0, "the parked replica has not acknowledged: %+v", s)
	g.has(g.c, "1")

	g.holds(g.promote(g.b).Already, "the new primary has kept its source")
	const connection = "SELECT MAX(ID) FROM information_schema.PROCESSLIST WHERE COMMAND LIKE 'Binlog Dump%'"
	before, err := g.b.root.Value(g.ctx, connection)
	g.ok(err)
	yields, yield := context.WithCancel(g.ctx)
	defer yield()
	source := g.b.source()
	source.Ready = func(context.Context) error { yield(); return yields.Err() }
	for range 2 { // the second is cancelled from its start
		g.fails("Follow that yields to an order", failure(g.c.Follow(yields, source)), context.Canceled)
	}
	g.follow(g.c, g.b)
	after, err := g.b.root.Value(g.ctx, connection)
	g.holds(err == nil && after == before, "the parked replica had connection %s, and has %s: %v", before, after, err)
	g.caughtUp(g.b, g.c)
	g.has(g.c, "1,2,3")
}

func (g *trio) parkingEnds() {
	end := func(now, wantParked, wantPromoted bool) {
		g.Helper()
		parked, promoted, err := mysql.EndParking(g.ctx, g.c.Server, now)
		g.holds(err == nil && parked == wantParked && promoted == wantPromoted, "EndParking: parked %t, promoted %t, %v", parked, promoted, err)
	}
	g.park()
	end(true, true, false)
	g.promote(g.b)
	g.insert(g.b, 1)
	end(false, true, true)
	end(true, true, true)
	g.caughtUp(g.b, g.c)
	g.has(g.c, "1")
	end(true, false, false)
}

func (g *trio) parkingKeeps() {
	g.stopReceiving(g.c)
	g.insert(g.a, 1)
	g.caughtUp(g.a, g.b)
	g.fails("Park at a server that is behind", failure(g.b.Park(g.ctx, g.c.source())), mysql.ErrNotParked)
	g.insert(g.a, 2) // b acknowledges again
	g.ok(g.c.Resume(g.ctx))
	g.caughtUp(g.a, g.b, g.c)

	holder, err := g.b.root.DB().Conn(g.ctx)
	g.ok(err)
	defer holder.Close()
	g.ok(failure(holder.ExecContext(g.ctx, "LOCK TABLES app.t READ")))
	g.insert(g.a, 3)
	g.received(g.b, g.a)
	g.fails("Park behind a lock", failure(g.b.Park(g.ctx, g.c.source())), mysql.ErrNotParked)
	g.holds(g.state(g.b).Replication.Source() == g.a.Address(), "the replica has changed its source")
	g.ok(failure(holder.ExecContext(g.ctx, "UNLOCK TABLES")))
	g.caughtUp(g.a, g.b)
	g.has(g.b, "1,2,3")

	g.caughtUp(g.a, g.c)
	g.until(g.b, "receiving after the refusal", func(s mysql.State) bool { return s.Replication.Running() })
	source, full := g.c.source(), errors.New("the disk is full")
	source.Ready = func(ctx context.Context) error {
		return errors.Join(full, g.b.root.Exec(ctx, g.b.root.SQL("STOP SLAVE SQL_THREAD")))
	}
	_, err = g.b.Park(g.ctx, source)
	g.fails("Park without a disk", err, full)
	g.holds(g.state(g.b).Replication.IORunning == "No", "the receiver was started alone, which deletes MariaDB's relay log")
}
