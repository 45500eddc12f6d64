package mysql8

import (
	"errors"
	"sync"
	"syscall"
	"testing"

	"github.com/zerokeeper/zero/agent/internal/database/core"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

// beginShutdown returns when the shutdown has reached the sessions. A session whose statement ends at that moment is closed
// without an error, so the agent's next look must come later.
func (n *node) beginShutdown() {
	n.t.Helper()
	idle := n.login("boss")
	n.do(syscall.Kill(n.proc.PID(), syscall.SIGTERM))
	testkit.Eventually(n.t, "the shutdown ends a session", func() bool { return idle.try("SELECT @@global.version") != nil })
}

// fencedInShutdown shuts the server down, and returns the outcome of the fence. The server is left in its shutdown.
func (n *node) fencedInShutdown() error {
	n.t.Helper()
	n.t.Cleanup(n.proc.Kill)
	var signal sync.Once
	begun, err := n.FenceAtShutdown(n.t.Context(), func() bool {
		signal.Do(n.beginShutdown)
		return true
	})
	if !begun {
		n.t.Fatalf("the shutdown was not noticed: %v", err)
	}
	return err
}

func TestMySQLL1FenceInShutdown(t *testing.T) {
	g := pool.Take(t)
	a, b, c := newNode(t, g.Servers[0]), newNode(t, g.Servers[1]), newNode(t, g.Servers[2])
	a.form(b)

	run(t, "a running server is left alone", func(t *testing.T) {
		looks := 0
		if begun, err := a.FenceAtShutdown(t.Context(), func() bool { looks++; return looks < 2 }); begun || err != nil || a.state().ReadOnly {
			t.Errorf("begun %t, read-only %t: %v", begun, a.state().ReadOnly, err)
		}
	}, a)
	run(t, "a prepared transaction could still commit", func(t *testing.T) {
		c.exec("SET GLOBAL read_only=0; CREATE DATABASE app; CREATE TABLE app.t(id INT PRIMARY KEY)")
		c.login("app", "XA START 'x'", insertion(1), "XA END 'x'", "XA PREPARE 'x'")
		refused(t, c.fencedInShutdown(), core.ErrPreparedXA)
	}, c)
	run(t, "a commit that waits for a silent replica prevents the fence", func(t *testing.T) {
		b.do(b.proc.Pause(t.Context()))
		defer b.proc.Resume()
		a.login("app").start(insertion(1))
		a.awaitSessions(1, core.AckState+"%")
		if err := a.fencedInShutdown(); !core.ShuttingDown(err) && core.ErrNumber(err) != core.NumInterrupted {
			t.Errorf("the fence: %v", err)
		}
	}, a, b)
	run(t, "an open transaction cannot commit after the fence", func(t *testing.T) {
		b.stopReceiving()
		b.drain()
		b.promote()
		b.do(b.SemiSyncSource(t.Context(), false))
		open := b.login("boss", "BEGIN", insertion(2))
		b.do(b.fencedInShutdown())
		if open.try("COMMIT") == nil {
			t.Error("the commit was confirmed")
		}
		if _, err := b.State(t.Context()); core.Answered(err) || errors.Is(err, core.ErrUnsupported) {
			t.Errorf("the shutdown counts as a refusal: %v", err)
		}
	}, b)
}
