package mysql8

import "testing"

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
