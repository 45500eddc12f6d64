package switching

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/display"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// An application that uses two connections can deadlock a drain. The drain waits for the transaction or lock on the first connection.
// The application ends that only after a write on the second, which this or another proxy holds. The leader then lets held writes
// through at every proxy, and stops them all again. Each such attempt is a try.

const (
	// maxTries bounds how often one leader lets writes through in one switch.
	maxTries = 8
	// patience is how long work in flight may wait for its client before the drain counts as standing still.
	patience = 250 * time.Millisecond
)

// passages are the kinds of held writes that a try lets through, narrowest first. A wider kind starts more work that can stall the
// drain again, so it is used only after the narrower one has not helped.
var passages = []string{api.LetSingles, api.LetNewcomers, api.LetEverything}

// triesTime is the time after the first hold in which writes may be let through.
func triesTime(s *fsm.Switch) time.Duration {
	if severs(s) {
		return 0
	}
	return time.Duration(s.Settings.DrainTimeout)
}

// try extends the stamp of the current drain.
func (d *driver) try() api.DrainTry { return api.DrainTry{Term: d.term, Number: d.tries} }

// drainProxies returns once every proxy has stopped under the same try, with no write let through since.
func (d *driver) drainProxies(ctx context.Context, s *fsm.Switch) ([]fsm.Stopped, error) {
	wait, end := time.Duration(s.Settings.DrainTimeout)+d.Waits.Grace, time.Now().Add(triesTime(s))
	mayTry := func() bool { return d.tries < maxTries && time.Now().Before(end) && ctx.Err() == nil } // R35: bounded
	for passage := 0; mayTry(); {
		stopped, err := d.stopWriting(ctx, s, wait, patience) // R35: the answers to earlier tries do not count
		if !stalled(err) {
			return stopped, err
		}
		if !d.allKnowTries(s) {
			break // an older proxy would hold its writes through all tries
		}
		for stalled(err) && mayTry() {
			length := patience
			if passage > 0 {
				length = max(patience, triesTime(s)/5)
			}
			if err = d.letThrough(ctx, s, passages[passage], min(length, time.Until(end))); stalled(err) {
				passage = min(passage+1, len(passages)-1)
			}
		}
		if err != nil && !stalled(err) {
			return nil, err
		}
	}
	return d.stopWriting(ctx, s, wait, 0)
}

func stalled(err error) bool {
	code, _ := api.CodeOf(err)
	return code == api.DrainStalled
}

func (d *driver) allKnowTries(s *fsm.Switch) bool {
	return !slices.ContainsFunc(d.Voters.Active(d.Env.Store.State(), s.Cluster), func(p *fsm.Proxy) bool { return !d.Presence.Proxy(p).KnowsTries })
}

// letThrough begins a try, and waits for at most length until the work that was in flight has ended. The error is DrainStalled
// or DrainTimeout. A proxy that misses the order only keeps holding.
func (d *driver) letThrough(ctx context.Context, s *fsm.Switch, let string, length time.Duration) error {
	d.tries++ // R35: a new try, in the step stopping
	d.Env.Log.Info("the drain stands still: letting held writes through", "switch", s.ID, "try", d.tries, "let", let)
	ctx, cancel := context.WithTimeout(ctx, length+d.Waits.Point)
	defer cancel()
	meta, body := d.meta(), api.LetWritesThroughRequest{
		HostGroup: s.Group, Index: s.From, Primary: source(s), Try: d.try(), Let: let, ForMS: max(length.Milliseconds(), 1),
		CloseLockHolders: d.closesLockHolders(),
	}
	proxies := d.Voters.Holders(d.Env.Store.State(), s.Cluster)
	errs := make([]error, len(proxies))
	var all sync.WaitGroup
	for i, p := range proxies {
		all.Go(func() { errs[i] = d.orderProxy(ctx, p, api.LetWritesThrough, meta, body) })
	}
	all.Wait()
	var result error
	for i, err := range errs {
		switch code, _ := api.CodeOf(err); code {
		case api.OK:
		case api.DrainTimeout:
			return fmt.Errorf("proxy %s: %w", proxies[i].ID, err)
		case api.DrainStalled:
			result = err
		default:
			d.Env.Log.Info("a proxy may not have let its writes through", "switch", s.ID, "proxy", proxies[i].ID, "error", err)
		}
	}
	return result
}

// triesNote is the tries' part of the step's note.
func (d *driver) triesNote() string {
	if d.tries == 0 {
		return ""
	}
	return fmt.Sprintf(", held writes were let through %d of at most %d times", d.tries, maxTries)
}

func (d *driver) closesLockHolders() bool {
	_, chosen := d.memory.closing.Load(d.id)
	s := d.Env.Store.State().Switch(d.id)
	return chosen || d.closes || s != nil && s.CloseLockHolders
}

// describeFlight names work in flight for an operator.
func describeFlight(f api.InFlight, p *fsm.Proxy) string {
	text := fmt.Sprintf("%s, at proxy %s, for %v", f.Client, p.ID, (time.Duration(f.ForMS) * time.Millisecond).Round(time.Second))
	if f.Lock {
		text += ", holds a lock of GET_LOCK"
	}
	return text
}

// foreseeLockHolders returns a dry run's warnings about the holders of GET_LOCK.
func (d *driver) foreseeLockHolders(ctx context.Context, s *fsm.Switch) []string {
	ctx, cancel := context.WithTimeout(ctx, d.Waits.Inform)
	defer cancel()
	outcome := "rolls back"
	if d.closesLockHolders() {
		outcome = "closes the session"
	}
	proxies := d.Voters.Holders(d.Env.Store.State(), s.Cluster)
	warnings := make([][]string, len(proxies))
	var all sync.WaitGroup
	for i, p := range proxies {
		if beat := d.Presence.Proxy(p); !beat.Fresh() || !beat.KnowsTries {
			continue // checkProxies reports a silent proxy
		}
		all.Go(func() {
			var answer api.LockHoldersAnswer
			if err := d.Connections.OrderProxy(ctx, p, api.LockHoldersFetch, nil, api.LockHoldersFetchRequest{HostGroup: s.Group}, &answer); err != nil {
				warnings[i] = []string{fmt.Sprintf("the holders of GET_LOCK at proxy %s are not known: %s", p.ID, display.Line(err))}
			}
			for _, f := range answer.Holders {
				warnings[i] = append(warnings[i], fmt.Sprintf("%s: the switch waits up to drain_timeout for it, and then %s", describeFlight(f, p), outcome))
			}
			warnings[i] = append(warnings[i], closingSessions(p.ID, answer)...)
		})
	}
	all.Wait()
	return slices.Concat(warnings...)
}
