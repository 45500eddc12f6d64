package wait

import (
	"context"
	"fmt"
	"net"
	"slices"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

func TestSleep(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
		defer cancel()
		if !Sleep(ctx, time.Second) || time.Since(start) != time.Second {
			t.Errorf("a whole sleep took %v", time.Since(start))
		}
		if Sleep(ctx, time.Hour) || time.Since(start) != 3*time.Second {
			t.Errorf("an interrupted sleep ended after %v", time.Since(start))
		}
		for range 100 {
			if Sleep(ctx, 0) {
				t.Fatal("a sleep of no length hides the context's end")
			}
		}
	})
}

func TestBackoff(t *testing.T) {
	b := Backoff{Min: 20, Max: 100}
	for _, want := range []time.Duration{20, 40, 80, 100, 100} {
		if got := b.Next(); got != want {
			t.Errorf("%d, want %d", got, want)
		}
	}
	b.Reset()
	if b.Next() != b.Min {
		t.Error("a reset leaves the pause long")
	}
}

func TestJitter(t *testing.T) {
	seen := map[time.Duration]bool{}
	for range 1000 {
		d := Jitter(20)
		seen[d] = true
		if d < 10 || d > 20 {
			t.Fatalf("20 became %d", d)
		}
	}
	if len(seen) < 2 || Jitter(0) != 0 {
		t.Errorf("%d different pauses, and 0 became %d", len(seen), Jitter(0))
	}
}

func TestAcceptOutlastsErrors(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		results := []error{syscall.EMFILE, syscall.EMFILE, nil, syscall.EMFILE, nil, net.ErrClosed}
		accept := func() (_ struct{}, err error) {
			err, results = results[0], results[1:]
			return
		}
		var seen []string
		start := time.Now()
		note := func(what any) { seen = append(seen, fmt.Sprint(time.Since(start), " ", what)) }
		Accept(t.Context(), Backoff{Min: time.Second, Max: time.Minute}, accept,
			func(struct{}) { note("accepted") }, func(_ error, first bool) { note(first) })
		if want := []string{"0s true", "1s false", "3s accepted", "3s true", "4s accepted"}; !slices.Equal(seen, want) {
			t.Errorf("%q, want %q", seen, want)
		}
	})
}

func TestAcceptEndsWithItsContext(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	Accept(ctx, Backoff{Min: time.Hour, Max: time.Hour}, func() (int, error) { return 0, syscall.EMFILE },
		func(int) { t.Error("a failure was handled as a connection") }, func(error, bool) { cancel() })
}

func TestTicksCoincide(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		for _, c := range []struct{ before, period, want time.Duration }{
			{30 * time.Millisecond, 100 * time.Millisecond, 100 * time.Millisecond},
			{0, 100 * time.Millisecond, 200 * time.Millisecond},
			{170 * time.Millisecond, time.Second, time.Second},
		} {
			Sleep(t.Context(), c.before)
			if !Tick(t.Context(), c.period) || time.Since(began) != c.want {
				t.Errorf("the tick of %v came at %v, want %v", c.period, time.Since(began), c.want)
			}
		}
	})
}
