package fullcopy

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/internal/child"
)

func TestRepeat(t *testing.T) {
	other, changed := errors.New("another failure"), child.ErrTableChanged
	for name, c := range map[string]struct {
		failure         error
		failures, runs  int
		trace, recalled bool
		want            error
	}{
		"no failure":         {runs: 1},
		"the last attempt":   {failure: changed, failures: maxAttempts - 1, runs: maxAttempts},
		"too many failures":  {failure: changed, failures: maxAttempts, runs: maxAttempts, want: changed},
		"another failure":    {failure: other, failures: 1, runs: 1, want: other},
		"something is left":  {failure: changed, failures: 1, runs: 1, trace: true, want: changed},
		"the copy gives way": {failure: changed, failures: 1, runs: 1, recalled: true, want: other},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, recall := context.WithCancelCause(t.Context())
			defer recall(nil)
			runs := 0
			err := Repeat(ctx, hclog.NewNullLogger(), func() (bool, error) {
				if runs++; runs > c.failures {
					return false, nil
				}
				if c.recalled {
					recall(other)
				}
				return !c.trace, c.failure
			})
			if runs != c.runs || !errors.Is(err, c.want) {
				t.Errorf("%s: %v after %d runs, want %v after %d", name, err, runs, c.want, c.runs)
			}
		})
	}
}
