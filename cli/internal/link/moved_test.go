package link

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestAConnectionIsOutdatedWhenItsNameMoves(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		good := func(ctx context.Context) error { <-ctx.Done(); return ctx.Err() }
		stays := func(context.Context) bool { return false }
		fresh := time.Now().Add(30 * time.Second)
		if err := orMoved(good, func(context.Context) bool { return time.Now().After(fresh) })(ctx); err != nil || time.Since(fresh).Abs() > nameLook {
			t.Errorf("%v after DNS has moved: %v", time.Since(fresh), err)
		}
		if err := orMoved(func(context.Context) error { return errClosed }, stays)(ctx); !errors.Is(err, errClosed) {
			t.Errorf("a refused peer: %v", err)
		}
		if err := orMoved(good, stays)(ctx); err == nil || ctx.Err() == nil {
			t.Errorf("a name that stays: %v", err)
		}
	})
}
