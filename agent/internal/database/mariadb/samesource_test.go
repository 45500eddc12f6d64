package mariadb

import (
	"testing"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

// Replication was set up with another name for the source. Another server with the same server_id is another server.
func TestReplicates(t *testing.T) {
	t.Parallel()
	a, b, c := servers(t)
	s := b.server(t)
	r := must[core.State](t)(s.State(t.Context())).Replication
	for _, tt := range []struct {
		host string
		port uint16
		want bool
	}{{"127.0.0.1", uint16(a.port), true}, {"localhost", uint16(a.port), true}, {"localhost", uint16(c.port), false}} {
		same, err := s.Replicates(t.Context(), r, core.Source{Host: tt.host, Port: tt.port})
		if err != nil || same != tt.want {
			t.Errorf("%s:%d: %t, %v", tt.host, tt.port, same, err)
		}
	}
	if same, err := s.Replicates(t.Context(), r, core.Source{Host: "localhost", Port: 1}); err == nil || same {
		t.Error("a server that does not answer is recognised")
	}
}

// What was received is applied before the name of the source is changed, which deletes the relay log.
func TestFollowUnderAnotherName(t *testing.T) {
	t.Parallel()
	a, b, _ := servers(t)
	b.exec(t, "STOP SLAVE SQL_THREAD")
	a.exec(t, "INSERT INTO app.t(v) VALUES (1)")
	src := core.Source{Host: "localhost", Port: uint16(a.port), Known: true}
	s := b.server(t)
	eventually(t, "the row is received", func() bool {
		return must[core.State](t)(s.State(t.Context())).Replication.GtidIOPos == a.value(t, "SELECT @@gtid_binlog_pos")
	})
	must[core.Following](t)(s.Follow(t.Context(), src))
	if r := must[core.State](t)(s.State(t.Context())).Replication; r.SourceHost != "localhost" || b.rows(t) != "1" {
		t.Errorf("it follows %s and has %s rows", r.Source(), b.rows(t))
	}
	a.exec(t, "INSERT INTO app.t(v) VALUES (2)")
	caughtUp(t, a, b)
}
