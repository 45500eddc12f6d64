package mariadb

import (
	"errors"
	"fmt"
	"testing"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

// A crashed primary has truncated a row that its successor has. Then root runs a statement on the old primary.
func TestReusedGTID(t *testing.T) {
	t.Parallel()
	for statement, want := range map[string]struct{ follow, takeBack error }{
		"DO 0":             {},
		"FLUSH PRIVILEGES": {follow: core.ErrErrant},
		"INSERT INTO app.t VALUES (99, 0); FLUSH BINARY LOGS": {core.ErrErrant, core.ErrErrantData},
	} {
		t.Run(statement, func(t *testing.T) {
			a, b, c := servers(t)
			a.exec(t, "INSERT INTO app.t(v) VALUES (1)")
			caughtUp(t, a, b, c)
			c.exec(t, "STOP SLAVE")
			a.kill()
			must[core.Promoted](t)(b.server(t).Promote(t.Context(), free{}))
			b.exec(t, fmt.Sprintf("SET GLOBAL rpl_semi_sync_master_enabled=0; SET server_id=%d; INSERT INTO app.t(v) VALUES (2); SET server_id=%d", a.id, b.id))
			b.exec(t, "INSERT INTO app.t(v) VALUES (3)")
			restart(t, a)
			a.exec(t, statement)

			s, src := a.server(t), b.source()
			follow := func() error {
				src.GTIDState = must[string](t)(s.SourceState(t.Context(), src))
				_, err := s.Follow(t.Context(), src)
				return err
			}
			if err := follow(); !errors.Is(err, want.follow) {
				t.Errorf("follow: %v, want %v", err, want.follow)
			} else if err != nil {
				if err = s.TakeBack(t.Context(), src.GTIDState); !errors.Is(err, want.takeBack) {
					t.Fatalf("take back: %v, want %v", err, want.takeBack)
				}
				if err != nil {
					must[string](t)(s.SaveErrant(t.Context(), src.GTIDState, t.TempDir()))
					return
				}
				if err := follow(); err != nil {
					t.Fatal(err)
				}
			}
			caughtUp(t, b, a)
			if got := a.value(t, "SELECT GROUP_CONCAT(v ORDER BY v) FROM app.t"); got != "1,2,3" {
				t.Errorf("the old primary follows with the rows %s", got)
			}
		})
	}
}
