package full

import (
	"context"
	"time"

	"github.com/zerokeeper/zero/agent/backup"
)

func expire(ctx context.Context, a backup.Archive, cutoff time.Time) error {
	return new(expiry).expire(ctx, a, cutoff)
}

// Expire and AuditOnce serve the tests that also import package restore.
var Expire = expire

// AuditOnce returns the gap that an audit finds in one of its turns.
func AuditOnce(ctx context.Context, a backup.Archive, turn uint32, indexed func(error)) (string, error) {
	known := audit{suspect: true, turn: turn, had: "any"}
	err := known.read(ctx, a, time.Now(), indexed)
	return known.gap, err
}
