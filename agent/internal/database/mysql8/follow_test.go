package mysql8

import (
	"errors"
	"math"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/agent/internal/database/core"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

func TestMySQLReplicaReconnects(t *testing.T) {
	a, b, _ := servers(t)
	l := a.link()
	b.follow(l.source)
	b.exec("STOP REPLICA IO_THREAD; CHANGE REPLICATION SOURCE TO SOURCE_RETRY_COUNT=1, GET_SOURCE_PUBLIC_KEY=0, SOURCE_SSL=0; START REPLICA IO_THREAD")
	testkit.Eventually(t, "the replica runs", func() bool { return b.state().Replication.Running() })
	if b.follow(l.source).Already {
		t.Error("a replica that would give up was left as it is")
	}
	run(t, "H4 it never gives up", func(t *testing.T) {
		l.refusals.Store(2)
		l.cut()
		a.insert(1)
		a.reaches(b)
	}, a, b)
	run(t, "H5 it logs in at a source that has cached no password", func(t *testing.T) {
		a.exec("FLUSH LOCAL PRIVILEGES")
		l.cut()
		a.insert(2)
		a.reaches(b)
	}, a, b)
	run(t, "it stops at once while it connects to a silent source", func(t *testing.T) {
		b.exec("SET GLOBAL replica_net_timeout=60")
		l.budget.Store(0)
		quickest := time.Hour // the server alone takes 2 s each time
		for try := 0; try < 5 && quickest > time.Second; try++ {
			b.stopReceiving()
			l.cut()
			b.do(b.Resume(t.Context()))
			testkit.Eventually(t, "the receiver connects", func() bool { l.mu.Lock(); defer l.mu.Unlock(); return len(l.conns) > 0 })
			start := time.Now()
			b.stopReceiving()
			quickest = min(quickest, time.Since(start))
		}
		t.Logf("stopped in %s", quickest)
		l.budget.Store(math.MaxInt64)
		if quickest > time.Second {
			t.Error("the stop has waited for the source")
		}
		b.follow(l.source)
	}, a, b)
	run(t, "H11 it learns that the primary has lost its history", func(t *testing.T) {
		a.do(a.SemiSyncSource(t.Context(), false))
		a.exec(map[bool]string{true: "RESET MASTER", false: "RESET BINARY LOGS AND GTIDS"}[strings.HasPrefix(a.state().Version, "8.0.")])
		a.insert(3)
		b.stopReceiving()
		_, err := b.Follow(t.Context(), l.source)
		refused(t, err, core.ErrErrant)
		b.do(b.Resume(t.Context()))
		testkit.Eventually(t, "the source refuses it too", func() bool { return errors.Is(b.state().Replication.Err(), core.ErrErrant) })
	}, a, b)
}

func TestMySQLFollowRefuses(t *testing.T) {
	a, b, c := servers(t)
	b.do(b.proc.Force(t.Context(), insertion(1)))
	b.stopReceiving()
	for _, state := range []string{"", a.state().GTIDBinlogState} { // the server itself would follow, and acknowledge
		src := a.source()
		src.GTIDState = state
		_, err := b.Follow(t.Context(), src)
		errant, ok := errors.AsType[*core.ErrantError](err)
		if st := b.state(); !ok || errant.Transactions().String() != st.ServerUUID+":1" || st.Replication.IORunning != "No" {
			t.Errorf("an errant server: %v, %+v", err, st.Replication)
		}
	}

	l := a.link()
	l.source.Known = false
	l.refusals.Store(math.MaxInt64)
	_, err := c.Follow(t.Context(), l.source)
	refused(t, err, core.ErrSourceUnreachable)
	if r := c.state().Replication; r.IORunning != "No" || r.Source() != a.Address() {
		t.Errorf("without an answer of the new source: %+v", r)
	}
	_, err = c.Follow(t.Context(), c.link().source)
	refused(t, err, core.ErrSameServerID)

	a.do(a.SemiSyncSource(t.Context(), false))
	a.insert(2)
	a.purge()
	_, err = c.Follow(t.Context(), a.source())
	refused(t, err, core.ErrPurged)

	c.exec("CHANGE REPLICATION SOURCE TO SOURCE_HOST='127.0.0.1', SOURCE_PORT=" + strconv.Itoa(a.proc.Port()) + " FOR CHANNEL 'other'")
	_, err = c.Follow(t.Context(), a.source())
	refused(t, err, core.ErrMultiSource)
	if st := c.state(); st.NamedConnections != 1 {
		t.Errorf("%d named channels", st.NamedConnections)
	}
}

func TestMySQLCatchUp(t *testing.T) {
	a, b, c := servers(t)
	c.exec("STOP REPLICA SQL_THREAD")
	a.insert(1)
	a.delivers(c)
	c.stopReceiving()
	a.insert(2)
	a.delivers(b)
	req := core.CatchUpRequest{Host: "127.0.0.1", Port: b.source().Port, ServerID: "1", Timeout: patience}
	req.GTID = must[core.Received](t)(b.Supply(t.Context(), patience)).Applied
	_, err := c.CatchUp(t.Context(), req)
	refused(t, err, core.ErrReplication)

	b.do(b.Resume(t.Context()))
	a.insert(3)
	a.reaches(b)
	req.ServerID = "2"
	for range 2 {
		if got := must[core.Received](t)(c.CatchUp(t.Context(), req)); got.GTID != req.GTID || got.Applied != req.GTID {
			t.Errorf("%+v, want %s", got, req.GTID)
		}
	}
	c.has("1,2")
	if st := c.state(); st.SemiSync.ReplicaEnabled || st.Replication.IORunning != "No" {
		t.Errorf("%+v, %+v", st.SemiSync, st.Replication)
	}

	b.do(b.proc.Force(t.Context(), insertion(4)))
	req.GTID = b.state().GTIDSlavePos
	_, err = c.CatchUp(t.Context(), req)
	refused(t, err, core.ErrErrant)
	c.follow(a.source())
	a.reaches(c)
	c.has("1,2,3")
}
