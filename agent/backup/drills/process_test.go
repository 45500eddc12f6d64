package drills

import (
	"fmt"
	"testing"

	"github.com/zerokeeper/zero/agent/backup/history"
	"github.com/zerokeeper/zero/agent/backup/restore"
	"github.com/zerokeeper/zero/agent/backup/store"
)

func TestOnlyTheArchiveFailsADrill(t *testing.T) {
	for cause, later := range map[error]bool{history.ErrBranches: true, store.ErrUnavailable: true, store.ErrCorrupt: false, restore.ErrRows: false} {
		if got := mayPassLater(fmt.Errorf("restore: %w", cause)); got != later {
			t.Errorf("after %q, a later drill may pass: %t, want %t", cause, got, later)
		}
	}
}
