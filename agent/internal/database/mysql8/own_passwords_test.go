package mysql8

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

func TestMySQLUnfencedReplicaStaysReadOnly(t *testing.T) {
	a, b, _ := servers(t)
	a.reaches(b)
	c, err := b.Session(t.Context(), b.Urgent)
	b.do(err)
	defer c.Close()
	writes := 0
	write := func() error {
		writes++
		if b.value("SELECT @@super_read_only") != "0" || !b.state().ReadOnly {
			t.Error("super_read_only is not lifted, or the replica is reported as writable")
		}
		return nil
	}

	reader := b.login("app", "BEGIN", "SELECT * FROM app.t FOR SHARE")
	a.exec("ALTER TABLE app.t COMMENT 'waits'")
	b.awaitSessions(1, "Waiting for table metadata lock")
	if err := b.Unfenced(t.Context(), c, write); err == nil || writes != 0 {
		t.Errorf("super_read_only was lifted during an ALTER, which would keep it from being set again: %v", err)
	}
	b.do(reader.try("ROLLBACK"))
	a.insert(1)
	a.reaches(b)
	b.do(b.Unfenced(t.Context(), c, write))
	if writes != 1 || b.value("SELECT @@super_read_only") != "1" {
		t.Errorf("after %d writes the replica is not fenced", writes)
	}
}

// TestMySQLUnfencedTakesTurnsWithAScript: whichever ends first would set super_read_only under the other.
func TestMySQLUnfencedTakesTurnsWithAScript(t *testing.T) {
	a, b, _ := servers(t)
	a.reaches(b)
	c, err := b.Session(t.Context(), b.Urgent)
	b.do(err)
	defer c.Close()
	const free = "SELECT IS_FREE_LOCK(" + scriptLock + ")"
	writes := 0
	write := func() error {
		writes++
		if b.value(free) != "0" {
			t.Error("a script could begin while the agent has lifted super_read_only")
		}
		return nil
	}

	script := b.login("app", "DO GET_LOCK("+scriptLock+", 0)")
	if err := b.Unfenced(t.Context(), c, write); err == nil || writes != 0 {
		t.Errorf("the agent has written %d times during a script: %v", writes, err)
	}
	b.do(script.try("DO RELEASE_LOCK(" + scriptLock + ")"))
	b.do(b.Unfenced(t.Context(), c, write))
	if writes != 1 || b.value(free) != "1" {
		t.Errorf("after %d writes the next script would wait for the agent's lock", writes)
	}
}

// TestMySQLCloneWaitsForAChangeOfAccounts: that change ends by setting super_read_only, under which the clone's deletion fails halfway.
func TestMySQLCloneWaitsForAChangeOfAccounts(t *testing.T) {
	a, b, _ := servers(t)
	end, err := b.Begin(t.Context(), "change of zero's accounts")
	b.do(err)
	defer end()
	ctx, cancel := context.WithTimeout(t.Context(), 500*time.Millisecond)
	defer cancel()
	err = b.CloneFrom(ctx, core.CloneDonor{Address: a.Cfg.Address, User: "nobody"})
	if !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("the clone has not waited: %v", err)
	}
}
