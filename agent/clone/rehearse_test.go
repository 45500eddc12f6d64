package clone

import (
	"context"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"
)

// TestTrial: the donor has no server, so it would panic if a trial began a copy.
func TestTrial(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	token := func(s string) func() (string, error) { return func() (string, error) { return s, nil } }
	ctx, stop := context.WithCancel(t.Context())
	served := make(chan error)
	go func() { served <- (&Donor{Token: token("right")}).Serve(ctx, listener) }()
	for mine, want := range map[string]string{"right": "<nil>", "wrong": errToken.Error()} {
		r := &Recipient{cfg: Config{Token: token(mine)}}
		if got := fmt.Sprint(r.TryDonor(ctx, listener.Addr().String())); !strings.Contains(got, want) {
			t.Errorf("the %s token: %s", mine, got)
		}
	}
	stop()
	must(t, <-served)
}

func TestCommandsRun(t *testing.T) {
	for command, want := range map[string]string{
		"sleep 1000":                "<nil>",
		"cd /nowhere && exec false": "<nil>",
		"A=b $START":                "<nil>",
		"no-such-program start":     "missing",
		"/etc/passwd":               "not executable",
		"if true; then":             "cannot parse",
	} {
		if got := fmt.Sprint((&Readiness{StartCommand: command}).commandsRun(t.Context())); !strings.Contains(got, want) {
			t.Errorf("%s: %s, want %s", command, got, want)
		}
	}
}

func TestOneSlowWalkDoesNotDelayTheNext(t *testing.T) {
	const quick, slow = 10 * time.Millisecond, 3 * time.Second
	var r Readiness
	for i, walk := range []struct{ took, pause time.Duration }{{slow, 0}, {quick, time.Second}, {slow, time.Second}, {slow, 5 * time.Minute}} {
		began := r.resurvey
		r.surveyed(began, walk.took)
		if r.resurvey.Sub(began) != walk.pause {
			t.Errorf("walk %d took %v, and the next is due after %v, want %v", i, walk.took, r.resurvey.Sub(began), walk.pause)
		}
	}
}
