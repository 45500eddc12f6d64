package mysql8

import (
	"os"
	"path/filepath"
	"testing"
)

// TestMySQLReceivesBeforeItApplies (R53): b alone acknowledges, while a lock holds up its applier. Then it loses its primary.
func TestMySQLReceivesBeforeItApplies(t *testing.T) {
	for _, after := range []string{"a rollback", "a restart", "a restart and an order to resume", "a new source"} {
		t.Run(after, func(t *testing.T) {
			a, b, c := servers(t)
			a.reaches(b, c)
			const lock = "LOCK TABLES app.t READ"
			reader := b.login("app", lock)
			a.insert(1)
			a.delivers(b)
			a.reaches(c)
			b.stopReceiving()
			c.stopReceiving()
			switch after {
			case "a rollback":
			case "a new source":
				a.proc.Kill()
				c.promote()
				a = c
			default:
				b.proc.Kill()
				succeed(t, b.proc.Start(t.Context()))
				reader = b.login("app", lock)
			}
			applied := b.state().GTIDSlavePos
			if after == "a restart and an order to resume" {
				b.do(b.SemiSyncReplica(t.Context(), true))
				b.do(b.Resume(t.Context()))
			} else {
				b.follow(a.source())
			}
			a.insert(2)
			if now := b.state().GTIDSlavePos; now != applied {
				t.Errorf("it has applied %s first", now)
			}
			a.proc.Kill()
			b.do(reader.try("UNLOCK TABLES"))
			b.drain()
			b.has("1,2")
		})
	}
}

func TestWholeEvents(t *testing.T) {
	event := make([]byte, 30)
	event[9] = byte(len(event))
	log := "\xfebin" + string(event) + string(event)
	for content, whole := range map[string]bool{log: true, log[:34]: true, log[:40]: false, log[:60]: false, "": false,
		"\xfdbin": false, log + string(make([]byte, 19)): false} {
		path := filepath.Join(t.TempDir(), "relay.000001")
		succeed(t, os.WriteFile(path, []byte(content), 0o600))
		if err := wholeEvents(t.Context(), path); (err == nil) != whole {
			t.Errorf("%d bytes: %v", len(content), err)
		}
	}
}
