package fleet

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func idleBudget(path string, units Cost) *budget {
	b := newBudget(path, units)
	b.runnable = func() (float64, error) { return 0, nil }
	return b
}

func mustTake(t *testing.T, b *budget, cost Cost) *Place {
	t.Helper()
	p, err := b.take(t.Context(), cost)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func mustBeFull(t *testing.T, b *budget) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Duration(crowdingSamples+10)*placeInterval)
	defer cancel()
	if _, err := b.take(ctx, 1); !errors.Is(err, context.DeadlineExceeded) {
		t.Fatalf("a full budget answers %v", err)
	}
}

// Each budget stands for a program, because budgets share only the file.
func TestProgramsFillTheBudgetAndNeverExceedIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		path := filepath.Join(t.TempDir(), "lock")
		var used atomic.Int64
		var shared atomic.Bool
		var all sync.WaitGroup
		for range 3 {
			b := idleBudget(path, Core)
			for _, cost := range []Cost{Loaded, Idle, Moderate, 2 * Core, Light, Standard} {
				all.Go(func() {
					p, err := b.take(t.Context(), cost)
					if err != nil {
						t.Error(err)
						return
					}
					defer p.Release()
					own := int64(min(cost, Core))
					defer used.Add(-own)
					if now := used.Add(own); now > int64(Core) {
						t.Errorf("%d of %d units are in use", now, Core)
					} else if now > own {
						shared.Store(true)
					}
					<-time.After(time.Minute)
				})
			}
		}
		all.Wait()
		if !shared.Load() {
			t.Error("no two fleets ran side by side")
		}
	})
}

func TestACostlyFleetIsNotOvertakenAndKeepsOnlyItsShare(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := idleBudget(filepath.Join(t.TempDir(), "lock"), Core)
		other := idleBudget(b.path, Core)
		first := mustTake(t, b, Loaded)
		time.AfterFunc(time.Second, func() {
			defer first.Release()
			mustBeFull(t, other)
		})
		defer mustTake(t, b, Loaded).Release()
		defer mustTake(t, other, Core-Loaded).Release()
		mustBeFull(t, other)
	})
}

func TestACrowdedMachineDelaysAllButTheFirstFleet(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, began := newBudget(filepath.Join(t.TempDir(), "lock"), Core), time.Now()
		b.runnable = func() (float64, error) {
			if time.Since(began) < 90*time.Second {
				return 10, nil
			}
			return 1, nil
		}
		for _, want := range []time.Duration{0, time.Minute, 91 * time.Second} {
			place := mustTake(t, b, Idle)
			defer place.Release()
			if got := time.Since(began).Round(time.Second); got != want {
				t.Errorf("a fleet began after %v, want %v", got, want)
			}
		}
	})
}

func TestAKilledProgramFreesItsPlace(t *testing.T) {
	b := idleBudget(filepath.Join(t.TempDir(), "lock"), Core)
	p := mustTake(t, b, Core)
	holder := exec.CommandContext(t.Context(), "sleep", "600")
	holder.Stdin = p.locks // the locks belong to the open file, which only the child has after Release
	if err := errors.Join(holder.Start(), p.Release()); err != nil {
		t.Fatal(err)
	}
	defer holder.Wait()
	defer holder.Process.Kill()
	mustBeFull(t, b)
	if err := holder.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	defer mustTake(t, b, Core).Release()
}

// failedTest records the log of a test that has failed.
type failedTest struct {
	*testing.T
	log *strings.Builder
}

func (failedTest) Failed() bool                      { return true }
func (f failedTest) Logf(format string, args ...any) { fmt.Fprintf(f.log, format, args...) }

func TestATestHoldsOnePlaceAndReportsStalls(t *testing.T) {
	b := idleBudget(filepath.Join(t.TempDir(), "lock"), Core)
	var log strings.Builder
	t.Run("two fleets", func(t *testing.T) {
		b.reserve(failedTest{t, &log}, Core)
		b.reserve(t, Core)
		t.Run("and a third", func(t *testing.T) { b.reserve(t, Core) })
		mustBeFull(t, b)
	})
	defer mustTake(t, b, Core).Release()
	if !strings.Contains(log.String(), "longest stall") {
		t.Errorf("the failed test logs %q", log.String())
	}
}

func TestTheLongestStallIsKept(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := &stallMeter{ask: make(chan struct{}), answer: make(chan Stall)}
		go m.run(time.Now().Add(-3 * time.Second)) // as if the goroutine had not run for that long
		defer m.stop()
		<-time.After(time.Second)
		if got := m.longest(); got.Length != 3*time.Second {
			t.Error(got)
		}
	})
}
