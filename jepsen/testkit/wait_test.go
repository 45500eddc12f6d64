package testkit

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestPoll(t *testing.T) {
	calls := 0
	if err := Poll(t.Context(), time.Microsecond, func(ctx context.Context) error {
		if _, has := ctx.Deadline(); !has {
			t.Error("an attempt without a deadline")
		}
		if calls++; calls < 3 {
			return errors.New("not yet")
		}
		return nil
	}); err != nil || calls != 3 {
		t.Errorf("%d calls, %v", calls, err)
	}

	notYet, cause := errors.New("not yet"), errors.New("the operator gave up")
	ctx, cancel := context.WithCancelCause(t.Context())
	err := Poll(ctx, time.Hour, func(context.Context) error {
		cancel(cause)
		return notYet
	})
	if !errors.Is(err, notYet) || !errors.Is(err, cause) {
		t.Errorf("got %v, want the cause and the last error", err)
	}
	if err := Poll(context.Background(), time.Millisecond, func(context.Context) error { return nil }); err == nil {
		t.Error("a wait without a bound was accepted")
	}
}

func TestPollReportsTheLastComplaint(t *testing.T) {
	complaint := errors.New("db2 lags")
	for name, tt := range map[string]struct {
		limit     time.Duration
		complains bool // before it hangs
		want      string
	}{
		"the limit cuts an attempt": {time.Second, true, "db2 lags (gave up after 1s: context deadline exceeded)"},
		"attempts hang":             {5 * time.Second, true, "db2 lags; then, after more than 2s: no answer (gave up after 5s: context deadline exceeded)"},
		"the limit cuts the first":  {time.Second, false, "no answer (gave up after 1s: context deadline exceeded)"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ctx, cancel := context.WithTimeout(t.Context(), tt.limit)
				defer cancel()
				calls := 0
				err := Poll(ctx, time.Millisecond, func(ctx context.Context) error {
					if calls++; calls == 1 && tt.complains {
						return complaint
					}
					<-ctx.Done()
					return errors.New("no answer")
				})
				if err == nil || err.Error() != tt.want || errors.Is(err, complaint) != tt.complains {
					t.Errorf("got %v, want %s", err, tt.want)
				}
			})
		})
	}
}

func TestPollRestsAfterASlowCheck(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const check, wait = 30 * time.Millisecond, 10 * time.Second
		begun, busy := time.Now(), time.Duration(0)
		err := Poll(t.Context(), time.Millisecond, func(context.Context) error {
			<-time.After(check)
			busy += check
			if time.Since(begun) < wait {
				return errors.New("not yet")
			}
			return nil
		})
		if late := time.Since(begun) - wait; err != nil || busy > wait/4 || late > 5*check {
			t.Errorf("the checks took %v of %v, and the wait ended %v late: %v", busy, wait, late, err)
		}
	})
}

func TestEventually(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for after, want := range map[time.Duration]string{time.Second: "", time.Minute: "fatal"} {
			rec, from := &recorder{}, time.Now()
			Patience(2*time.Second).Eventually(rec, "time passes", func() bool { return time.Since(from) > after })
			if rec.said != want {
				t.Errorf("true after %v: %q, want %q", after, rec.said, want)
			}
		}
	})
}
