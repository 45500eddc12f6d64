package mysql8

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/zerokeeper/zero/agent/internal/database/core"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport/gtid"
)

func always(ctx context.Context) (context.Context, func(), error) { return ctx, func() {}, nil }

func TestMySQLWaitingCommits(t *testing.T) {
	a, b, c := servers(t)
	c.stopReceiving()
	b.do(b.SemiSyncReplica(t.Context(), false))
	b.stopReceiving()
	a.dropReplicas()
	b.do(b.Resume(t.Context()))
	leader := a.login("app").start(insertion(1))
	a.awaitSessions(1, core.AckState+"%")
	follower := a.login("app").start(insertion(2))
	testkit.Eventually(t, "both commits are logged", func() bool { s := a.state().Sets(); return s.Logged.Minus(s.Executed).Count() == 2 })

	run(t, "L11 the log's end includes them", func(t *testing.T) {
		a.reaches(b)
		b.has("1,2")
		a.has("")
		if upTo, absent, err := a.Absent(t.Context(), "3", "127.0.0.1", false); !absent || upTo != b.state().GTIDSlavePos || err != nil {
			t.Errorf("an absent replica may have acknowledged %q: %t, %v", upTo, absent, err)
		}
		if _, err := b.Follow(t.Context(), core.Source{Host: "127.0.0.1", Port: a.source().Port, Async: true, GTIDState: a.state().GTIDBinlogState}); err != nil {
			t.Errorf("a replica that is ahead of its primary's executed set: %v", err)
		}
	}, a, b, c)
	run(t, "H2 nothing awaits or releases them", func(t *testing.T) {
		_, err := a.Fence(t.Context(), core.FenceOptions{Bound: patience})
		refused(t, err, core.ErrWaitingForAck)
		a.exec("KILL " + a.value("SELECT ID FROM information_schema.PROCESSLIST WHERE STATE LIKE ?", core.AckState+"%"))
		if finished(t, leader) == nil {
			t.Error("a killed commit was confirmed")
		}
		_, err = a.Fence(t.Context(), core.FenceOptions{Bound: patience})
		refused(t, err, core.ErrWaitingForAck)
		brief, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		_, err = a.Follow(brief, c.source())
		refused(t, err, core.ErrWaitingForAck)
		a.has("")
	}, a, b, c)
	var flushed <-chan error
	flusher := a.login("boss")
	run(t, "H9 a rotation behind them does not block the state", func(t *testing.T) {
		refused(t, a.Rotate(t.Context(), 0), core.ErrWaitingForAck)
		flushed = flusher.start("FLUSH BINARY LOGS")
		testkit.Eventually(t, "the rotation has begun", func() bool {
			return a.value("SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE INFO = 'FLUSH BINARY LOGS'") == "1"
		})
		if st := a.state(); st.SemiSync.WaitSessions == 0 {
			t.Errorf("%+v", st.SemiSync)
		}
	}, a, b, c)
	run(t, "H3 a replica repeats a lost acknowledgement", func(t *testing.T) {
		_, err := b.AcknowledgeReceived(t.Context(), always)
		refused(t, err, core.ErrNotReceived)
		b.do(b.SemiSyncReplica(t.Context(), true))
		a.do(a.proc.WaitAcknowledgers(t.Context(), 1))
		session := must[*core.Remote](t)(b.DialSource(t.Context(), "127.0.0.1", a.source().Port))
		defer session.End()
		logged := must[gtid.Set](t)(steps{}.LoggedBefore(t.Context(), session.Session, b.state().Replication))
		refused(t, core.RequireReceived(c.state().Replication, logged), core.ErrNotReceived) // c has only what the source has executed
		a.has("")
		if len(follower) > 0 {
			t.Fatal("the reconnect has released the commits")
		}
		testkit.Await(t, "the commits are released", func(ctx context.Context) error {
			got, err := b.AcknowledgeReceived(ctx, always)
			if err == nil && got.Waiting > 0 {
				err = fmt.Errorf("%+v", got)
			}
			return err
		})
		a.do(errors.Join(finished(t, follower), finished(t, flushed)))
		a.has("1,2")
	}, a, b, c)
}

func TestMySQLL9SourceWaitsAgainAfterATimeout(t *testing.T) {
	a, b, c := servers(t)
	b.stopReceiving()
	c.stopReceiving()
	a.exec("SET GLOBAL rpl_semi_sync_source_timeout=1")
	a.insert(1)
	a.exec("SET GLOBAL rpl_semi_sync_source_enabled=1")
	if ss := a.state().SemiSync; !ss.SourceEnabled || ss.SourceActive || ss.Unacknowledged == 0 {
		t.Fatalf("after the timeout: %+v", ss)
	}
	a.promote()
	written := a.login("app").start(insertion(2))
	a.awaitSessions(1, core.AckState+"%")
	a.promote() // a source that waits is never turned off
	a.has("1")
	b.do(b.Resume(t.Context()))
	a.do(finished(t, written))
}

func TestParseOwned(t *testing.T) {
	const one, two = "11111111-1111-1111-1111-111111111111", "22222222-2222-2222-2222-222222222222"
	for text, want := range map[string]string{
		"":                                    "",
		one + ":7#64:3#62" + two + ":tg:3#63": one + ":3:7," + two + ":tg:3",
		one + ":1#5" + one + ":a1:2#6":        one + ":1:a1:2",
		one + ":1#5,\n" + two + ":2#6":        one + ":1," + two + ":2",
	} {
		if got, err := parseOwned(text); got.String() != want || err != nil {
			t.Errorf("%q: %s, %v", text, got, err)
		}
	}
}
