//go:build linux && !portable

package backups

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/zerokeeper/zero/agent/backup/restore"
)

func TestRestoreProgressInALog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		d := &restoreDisplay{to: &log}
		d.line("fetching")
		for second := int64(1); second <= 50; second++ {
			time.Sleep(time.Second)
			p := restore.Progress{Phase: "fetching", Done: second, Total: 100, Left: time.Duration(100-second) * time.Second}
			if second >= 40 && second < 45 {
				p.Waiting = "waiting"
			}
			d.show(p)
		}
		if want := "fetching\nfetching: 30%, 1m10s left\nfetching: 40%; waiting\nthe repository answers again\n"; log.String() != want {
			t.Errorf("%q, want %q", &log, want)
		}
	})
}
