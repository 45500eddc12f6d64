package history

import (
	"context"
	"errors"
	"time"

	"github.com/zerokeeper/zero/agent/backup/store"
)

const (
	firstRetry = 250 * time.Millisecond
	lastRetry  = 8 * time.Second
)

// Retry repeats a transfer during a short outage of the storage. One broken connection must not waste hours of work.
func Retry(ctx context.Context, transfer func() error) error {
	for wait := firstRetry; ; wait *= 2 {
		err := transfer()
		if !errors.Is(err, store.ErrUnavailable) || wait > lastRetry {
			return err
		}
		select {
		case <-ctx.Done():
			return err
		case <-time.After(wait):
		}
	}
}
