package history

import (
	"context"

	"github.com/zerokeeper/zero/agent/backup/internal/retry"
)

// Retry repeats a transfer during a short outage of the storage. One broken connection must not waste hours of work.
func Retry(ctx context.Context, transfer func() error) error {
	return retry.Transfer(ctx, transfer)
}
