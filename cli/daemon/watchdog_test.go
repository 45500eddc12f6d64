package daemon

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

func TestWatchdog(t *testing.T) {
	socket, messages := manager(t)
	synctest.Test(t, func(*testing.T) {
		r := &running{health: newHealth(prometheus.NewRegistry()), socket: socket}
		defer r.startWatchdog("6000000")()
		<-time.After(1500 * time.Millisecond) // no ping before the daemon is ready
		r.ready(true)
		r.health.add(Check{Name: "keepers", Run: func(context.Context) error { return errors.New("no leader") }})
		<-time.After(time.Second) // one ping, although a check fails

		lock := make(chan struct{})
		defer close(lock)
		r.health.add(Check{Name: "deadlock", Run: func(context.Context) error { <-lock; return nil }})
		<-time.After(3 * time.Second)
		r.handOver(7)
	})
	want := []string{"READY=1", "WATCHDOG_USEC=6000000\nWATCHDOG=1", "MAINPID=7\nWATCHDOG_USEC=0"}
	if got := []string{receive(t, messages), receive(t, messages), receive(t, messages)}; !slices.Equal(got, want) {
		t.Errorf("systemd was told %q, want %q", got, want)
	}
}
