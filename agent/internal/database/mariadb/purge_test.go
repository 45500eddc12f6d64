package mariadb

import (
	"os"
	"testing"
	"time"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

func TestPurgeAfterRefusedExpiry(t *testing.T) {
	t.Parallel()
	n := loneServer(t)
	s, ctx := n.server(t), t.Context()
	if !must[core.State](t)(s.State(ctx)).Parsed.AtLeast(11, 4) {
		t.Skip("before MariaDB 11.4, the expiry waits for no replica")
	}
	files := s.BinlogFiles()
	for _, limit := range []string{"binlog_expire_logs_seconds=3600", "max_binlog_total_size=1"} {
		n.exec(t, "FLUSH LOCAL BINARY LOGS; FLUSH LOCAL BINARY LOGS")
		paths := must[[]string](t)(files.List(ctx))
		for _, path := range paths {
			succeed(t, os.Chtimes(path, time.Time{}, time.Now().AddDate(0, 0, -1)))
		}
		n.exec(t, "SET GLOBAL "+limit+"; FLUSH LOCAL BINARY LOGS")
		const settings = "SELECT CONCAT_WS(' ', @@binlog_expire_logs_seconds, @@max_binlog_total_size, @@slave_connections_needed_for_purge, @@gtid_binlog_pos)"
		before := n.value(t, settings)
		eventually(t, "only the first file goes, with "+limit, func() bool { // it stays until its checkpoint
			succeed(t, files.PurgeBefore(ctx, paths[1]))
			return must[[]string](t)(files.List(ctx))[0] == paths[1]
		})
		if after := n.value(t, settings); after != before {
			t.Errorf("the settings were %s, and are %s", before, after)
		}
	}
}
