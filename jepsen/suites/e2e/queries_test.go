package e2e

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/transport/api"
)

// queries: zeroctl sums a statement over the proxies, lists a session, and kills it on the record.
func (s *scene) queries(t *testing.T, ctx context.Context) {
	for i, p := range s.Proxies {
		do(t, ctx, s.client(t, ctx, p), fmt.Sprintf("DO 'secret' IN (%s1)", strings.Repeat("1,", i)))
	}
	eventually(t, ctx, settled, "proxy top", func(ctx context.Context) error {
		var top struct{ Digests []api.QueryDigest }
		err := ask(ctx, s.Fleet, &top, "proxy", "top", "--limit", "5000")
		for _, d := range top.Digests {
			if d.Text == "do ? in (...)" && d.Calls == uint64(len(s.Proxies)) {
				return err
			}
		}
		return fmt.Errorf("%+v, %v", top, err)
	})
	conn := s.client(t, ctx, s.Proxies[0])
	do(t, ctx, conn, "BEGIN", "DO 'secret' AND 1")
	var id uint32
	eventually(t, ctx, settled, "proxy sessions", func(ctx context.Context) error {
		var list struct{ Sessions []api.ClientSession }
		err := ask(ctx, s.Fleet, &list, "proxy", "sessions", "--active")
		for _, c := range list.Sessions {
			id = c.ID
			if c.State == "transaction" && c.Statement == "do ? and ?" {
				return err
			}
		}
		return fmt.Errorf("%+v, %v", list, err)
	})
	t.Log("\n" + s.ctl(t, ctx, 0, "proxy", "top", "--limit", "3").Stdout + s.ctl(t, ctx, 0, "proxy", "sessions").Stdout)
	s.ctl(t, ctx, 0, "proxy", "sessions", "kill", fmt.Sprint(id), "--reason", "holds a lock")
	if _, err := conn.ExecContext(ctx, "COMMIT"); err == nil {
		t.Error("the killed session commits")
	}
}
