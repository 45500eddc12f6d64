package keeper

import (
	"context"
	"sync"
	"time"

	"github.com/zerokeeper/zero/transport/faultpoint"
)

// drivers tracks one term's goroutines: duties, switch drivers and background tasks. The term's end cancels and awaits them.
type drivers struct {
	ctx  context.Context
	term uint64
	wg   sync.WaitGroup

	mu       sync.Mutex
	switches map[string]bool // that have a driver
}

// maxBackground limits concurrent background tasks. The next heartbeat requests skipped work again.
const maxBackground = 256

// lead runs the duties of one term. The term's barrier is already applied, so the state is current.
func (k *Keeper) lead(ctx context.Context, term uint64) error {
	ctx, cancel := context.WithCancel(ctx)
	d := &drivers{ctx: ctx, term: term, switches: map[string]bool{}}
	k.fleet.BeginTerm()
	k.replicas.BeginTerm()
	k.freezer.BeginTerm()
	k.mu.Lock()
	k.drivers = d
	k.mu.Unlock()
	k.term.Store(term)
	k.log.Info("leading", "term", term)

	d.wg.Go(func() { k.expireSessions(ctx, term) })
	d.wg.Go(func() { k.detect(ctx, term) })
	for _, f := range k.features {
		d.wg.Go(func() { f.Lead(ctx, term) })
	}
	k.driveOpenSwitches(ctx)

	faultpoint.Reach(pointOver)
	k.term.Store(0)
	k.mu.Lock()
	k.drivers = nil
	k.mu.Unlock()
	cancel()
	d.wg.Wait()
	k.log.Info("not leading any more", "term", term)
	return nil
}

// driveOpenSwitches gives every open switch a driver until the term ends. It finds switches that an earlier term or an
// abandoned request left behind.
func (k *Keeper) driveOpenSwitches(ctx context.Context) {
	sweep := time.NewTicker(k.waits.sweep)
	defer sweep.Stop()
	for {
		for _, g := range k.cfg.Store.State().Groups() {
			if g.OpenSwitch != "" && k.startDriver(g.OpenSwitch) {
				k.log.Info("taking over an open switch", "switch", g.OpenSwitch)
			}
		}
		select {
		case <-ctx.Done():
			return
		case <-sweep.C:
		}
	}
}

// background runs f within the current term. It returns false without a term, or at maxBackground.
func (k *Keeper) background(f func(ctx context.Context, term uint64)) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	d := k.drivers
	if d == nil || k.backlog.Load() >= maxBackground {
		return false
	}
	k.backlog.Add(1)
	d.wg.Go(func() {
		defer k.backlog.Add(-1)
		f(d.ctx, d.term)
	})
	return true
}

// startDriver starts an open switch's driver. It returns false if the switch has a driver or no term runs. The next leader
// finds an undriven switch in the state.
func (k *Keeper) startDriver(id string) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	d := k.drivers
	if d == nil {
		return false
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.switches[id] {
		return false
	}
	d.switches[id] = true
	d.wg.Go(func() {
		k.drive(d.ctx, d.term, id)
		d.mu.Lock()
		delete(d.switches, id)
		d.mu.Unlock()
	})
	return true
}
