package retry

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/zerokeeper/zero/agent/backup/store"
)

func TestRetry(t *testing.T) {
	for _, test := range []struct {
		err            error
		deadline, took time.Duration
		attempts       int
	}{
		{nil, time.Hour, 0, 1},
		{store.ErrNotFound, time.Hour, 0, 1},
		{store.ErrUnavailable, time.Hour, 15750 * time.Millisecond, 7},
		{store.ErrUnavailable, time.Second, time.Second, 3},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), test.deadline)
			defer cancel()
			began, attempts := time.Now(), 0
			err := Transfer(ctx, func() error { attempts++; return test.err })
			if took := time.Since(began); !errors.Is(err, test.err) || attempts != test.attempts || took != test.took {
				t.Errorf("got %v after %d attempts in %s, want %v after %d in %s", err, attempts, took, test.err, test.attempts, test.took)
			}
		})
	}
}
