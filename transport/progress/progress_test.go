package progress

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestOnlyAStallEndsTheWork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		outer, stop := Watch(t.Context(), time.Minute)
		defer stop()
		inner, stop := Watch(outer, time.Hour)
		defer stop()
		for range 100 {
			time.Sleep(59 * time.Second)
			Note(inner)
		}
		last := time.Now()
		time.Sleep(time.Second)
		Note(Ignore(inner))
		<-inner.Done()
		if err := context.Cause(inner); time.Since(last) != time.Minute || !errors.Is(err, context.DeadlineExceeded) {
			t.Fatalf("ended %s after the last progress: %v", time.Since(last), err)
		}
	})
}
