package fullcopy

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/internal/child"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	// maxAttempts outlasts the rebuild of one table, which removes three file names.
	maxAttempts = 5
	repeatPause = time.Second
)

// Repeat calls attempt again while a concurrent schema change makes mariadb-backup give up, up to maxAttempts times in all.
// An attempt reports whether it has left nothing behind. Otherwise its error is final.
func Repeat(ctx context.Context, log hclog.Logger, attempt func() (traceless bool, err error)) error {
	for n := 1; ; n++ {
		traceless, err := attempt()
		if !traceless || !errors.Is(err, child.ErrTableChanged) {
			return err
		}
		if n == maxAttempts {
			return fmt.Errorf("%d attempts failed: %w", n, err)
		}
		log.Warn("the copy begins again", "attempt", n+1, "error", err)
		if !wait.Sleep(ctx, repeatPause) {
			return context.Cause(ctx)
		}
	}
}
