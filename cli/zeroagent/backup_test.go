package main

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

// A stopping agent waits for a loop that tidies up, but not for a stalled storage.
func TestAbandonable(t *testing.T) {
	for needs, want := range map[time.Duration]time.Duration{storageGrace / 2: storageGrace / 2, time.Hour: storageGrace} {
		synctest.Test(t, func(t *testing.T) {
			stop, ended := time.Now().Add(time.Minute), make(chan struct{})
			ctx, cancel := context.WithDeadline(t.Context(), stop)
			defer cancel()
			abandonable(func(ctx context.Context) {
				defer close(ended)
				<-ctx.Done()
				<-time.After(needs)
			})(ctx)
			if got := time.Since(stop); got != want {
				t.Errorf("a loop that needs %v delays the exit by %v, want %v", needs, got, want)
			}
			<-ended
		})
	}
}
