package history

import (
	"context"
	"errors"
	"time"

	"github.com/zerokeeper/zero/agent/backup/store"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	firstRetry = 250 * time.Millisecond
	lastRetry  = 8 * time.Second
)

// Retry repeats a transfer during a short outage of the storage. One broken connection must not waste hours of work.
func Retry(ctx context.Context, transfer func() error) error {
	for pause := firstRetry; ; pause *= 2 {
		err := transfer()
		if !errors.Is(err, store.ErrUnavailable) || pause > lastRetry {
			return err
		}
		if !wait.Sleep(ctx, pause) {
			return err
		}
	}
}
