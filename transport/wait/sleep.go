package wait

import (
	"context"
	"time"
)

// Sleep returns after d, or when ctx ends. It reports whether ctx is still alive, so a loop around it ends with ctx even if d is 0.
func Sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}
