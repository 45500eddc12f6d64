package chaos

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/zerokeeper/zero/jepsen/testkit"
)

// Recovery timeouts of the data plane after the last fault.
const (
	writeAgain = 10 * time.Second // to an acknowledged write through each proxy (I12)
	wholeAgain = 30 * time.Second // to a healthy zeroctl status (I8)
	// wholeControl replaces wholeAgain in controls, and in a fleet that has failed to recover already. Their violation shows much earlier.
	wholeControl = 10 * time.Second
)

// playData runs and judges a scenario with a data plane. Writers and sampler run throughout.
func (r *Run) playData(ctx context.Context) error {
	if err := r.Data.start(ctx); err != nil {
		return fmt.Errorf("start the data plane: %w", err)
	}
	defer r.Data.superviseUntilDone(ctx)()
	r.Timeline.Note("%d proxies and %d databases are ready", len(r.Data.Proxies), len(r.Data.Hosts))
	r.Stat("features", r.features.String())
	if err := r.Data.awaitFeatures(ctx); err != nil {
		return err
	}
	r.sampler = r.Data.startSampler(ctx)
	defer r.sampler.stop()
	r.writers = r.Data.startWriters(ctx, dataWriters, dataPause)
	defer r.writers.stop()
	if err := r.playWithFeatures(ctx); err != nil {
		return err
	}
	if r.measuring {
		return r.writers.stop()
	}
	if err := r.settleData(ctx); err != nil {
		return err
	}
	return r.judgeData(ctx)
}

// playWithFeatures plays the scenario. With the read split it adds readers, so that the faults also meet reads on replicas.
// Their rows are not judged, because a proxy that is cut off from the keepers may read from an old primary.
func (r *Run) playWithFeatures(ctx context.Context) error {
	if r.features.ReadSplit {
		defer r.Data.startReaders(ctx).stop()
	}
	return r.Scenario.Play(ctx, r)
}

// superviseUntilDone runs the hosts' supervisors.
func (d *Data) superviseUntilDone(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	for _, h := range d.Hosts {
		wg.Go(func() { h.host.watch(ctx) })
	}
	return func() {
		cancel()
		wg.Wait()
	}
}

// settleData heals all faults under load. Then each proxy must acknowledge a new write (I12), and the fleet must become healthy (I8).
func (r *Run) settleData(ctx context.Context) error {
	if err := r.healData(ctx); err != nil {
		return fmt.Errorf("heal: %w", err)
	}
	healed := r.Timeline.Since()
	r.Timeline.Note("everything is healed")
	settling, cancel := context.WithTimeout(ctx, writeAgain)
	defer cancel()
	if err := r.writesThrough(settling, healed); err != nil {
		r.Violation("I12: not every proxy had a write acknowledged within %v of the end of all faults: %v", writeAgain, err)
	} else {
		r.Stat("recovery_ms", (r.Timeline.Since() - healed).Milliseconds())
		r.Timeline.Note("writes are acknowledged through every proxy")
	}
	limit := r.Data.recovery(wholeAgain)
	if r.Scenario.Control != "" || r.Data.disorder {
		limit = wholeControl
	}
	whole, stop := context.WithTimeout(ctx, limit)
	defer stop()
	if err := r.order(whole); err != nil {
		r.Violation("I8: not everything was in order within %v of the end of all faults: %v", limit, err)
		return nil
	}
	r.Stat("whole_ms", (r.Timeline.Since() - healed).Milliseconds())
	r.Timeline.Note("nobody complains")
	return nil
}

// order waits until the fleet is settled and healthy. The error is the last problem seen.
func (r *Run) order(ctx context.Context) error {
	var last error
	err := testkit.Poll(ctx, 100*time.Millisecond, func(attempt context.Context) error {
		verdict, err := r.Data.settled(attempt)
		if err == nil {
			err = verdict.Err()
		}
		if err == nil {
			err = r.Data.status(attempt)
		}
		if err != nil && (last == nil || attempt.Err() == nil) {
			last = err
		}
		return err
	})
	if err != nil {
		return last
	}
	return nil
}

// inOrderAfter runs n and requires the fleet to recover without an operator.
func inOrderAfter(n nemesis) nemesis {
	return after(n, wholeAgain, func(ctx context.Context, r *Run) error { return r.order(ctx) })
}

// after runs n and requires order to succeed within the timeout. Planned switches are suspended during that wait.
func after(n nemesis, within time.Duration, order func(ctx context.Context, r *Run) error) nemesis {
	return nemesis{name: n.name, run: func(ctx context.Context, r *Run, rand *rand.Rand, on time.Duration) error {
		if r.Data.disorder { // another fault would have no separable effect
			return nil
		}
		if err := n.run(ctx, r, rand, on); err != nil {
			return err
		}
		over := r.Timeline.Since()
		r.Data.still.Add(1)
		defer r.Data.still.Add(-1)
		within := r.Data.recovery(within)
		whole, cancel := context.WithTimeout(ctx, within)
		defer cancel()
		if err := order(whole, r); err != nil {
			r.Data.disorder = true
			r.Violation("I8: not everything was in order within %v of %q: %v", within, n.name, err)
			return nil
		}
		r.Timeline.Note("in order %v after %s", (r.Timeline.Since() - over).Round(time.Millisecond), n.name)
		return nil
	}}
}

// healData ends all faults.
func (r *Run) healData(ctx context.Context) error {
	if err := r.Quorum.heal(); err != nil {
		return err
	}
	return errors.Join(r.Quorum.revive(ctx), r.Data.revive())
}

// writesThrough waits until each proxy has acknowledged a write that began after since.
func (r *Run) writesThrough(ctx context.Context, since time.Duration) error {
	return testkit.Poll(ctx, 20*time.Millisecond, func(context.Context) error {
		var silent []string
		for _, p := range r.Data.Proxies {
			if r.writers.lastAcked(p.Name()) <= since {
				silent = append(silent, p.Name())
			}
		}
		if len(silent) > 0 {
			return fmt.Errorf("none through %v", silent)
		}
		return nil
	})
}

// keep copies the logs of the data plane, and the data directory of a server whose crash recovery has failed.
func (d *Data) keep(dir string) error {
	var errs []error
	for _, p := range d.processes() {
		errs = append(errs, copyFile(filepath.Join(dir, p.Name()+".log"), p.LogPath()))
	}
	for _, h := range d.Hosts {
		if h.unrecovered {
			errs = append(errs, os.CopyFS(filepath.Join(dir, h.Name()), os.DirFS(h.DataDir())))
		}
	}
	return errors.Join(errs...)
}
