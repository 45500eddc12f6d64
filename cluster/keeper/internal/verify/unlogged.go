package verify

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/eligibility"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
)

// A look for unlogged writes has three steps, and each costs more than the one before. Heartbeats say whether any server has
// written. The servers' counters say whether the primary has written more than a replica. Only then does the primary's agent read the
// times of the tables, and compare those that a replica has not followed.

const (
	watchEvery = time.Second
	looksApart = 15 * time.Second
	lookSlice  = time.Second // short, so that a hand-over finds the agent free
	// lookRest is how many times as long as it has worked a look rests after each slice, and once more at its end.
	lookRest = 4
	// firstLookBack is how far a new leader looks back. Tables that a replica lacks have no such limit.
	firstLookBack = time.Hour

	lookLag     = 5 * time.Second // a replica that is further behind waits for a later look
	handOverLag = time.Second     // the same before a hand-over, which should not wait for a replica that it would refuse
	// handOverWait bounds one wait for a look, within the default timeout of zeroctl.
	handOverWait = 5 * time.Second

	byUnlogged = "unlogged writes"
)

// lookAgain spares a server without the account a refused login in its error log every few seconds.
var lookAgain = wait.Backoff{Min: looksApart, Max: longestDelay}

var errHandOver = errors.New("a hand-over begins the look again, without pauses")

// watcher looks for the unlogged writes of one host group in one term.
type watcher struct {
	*worker
	name    string
	hurry   chan chan struct{} // a hand-over waits until the channel that it sends is closed
	waiting []chan struct{}

	primary  fsm.ServerStart // to which the marks belong
	marks    map[string]mark // by replica
	next     time.Time       // the earliest next look that no hand-over asks for
	large    []string        // suspect tables that await a run
	largeRun time.Time       // the start of the last such run
	dumps    map[string]missingGTIDs
}

// mark is what the last complete look at a replica has seen.
type mark struct {
	at           time.Time
	written      [2]uint64 // in the heartbeats of the primary and the replica
	started      int64     // the replica's process
	primary, own api.WriteCount

	postponed postponement // after an obstacle
}

func (d *Driver) newWatcher(term uint64, name string) *watcher {
	return &watcher{worker: d.newWorker(term), name: name, hurry: make(chan chan struct{}), marks: map[string]mark{}, dumps: map[string]missingGTIDs{}}
}

func hasReplicas(g *fsm.HostGroup) bool { return g != nil && !g.Removed && len(g.Datasources) > 1 }

// LookForUnlogged has a look made at once, and reports whether it has ended in time. A look that is not possible has ended.
func (d *Driver) LookForUnlogged(ctx context.Context, group string) (ended bool) {
	d.mu.Lock()
	w := d.watched[group]
	d.mu.Unlock()
	if w == nil {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, handOverWait)
	defer cancel()
	done := make(chan struct{})
	select {
	case w.hurry <- done:
	case <-ctx.Done():
		return false
	}
	select {
	case <-done:
		return true
	case <-ctx.Done():
		return false
	}
}

func (w *watcher) watch(ctx context.Context) {
	defer func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		delete(w.watched, w.name)
	}()
	for ctx.Err() == nil {
		if len(w.waiting) == 0 {
			w.rest(ctx, watchEvery)
		}
		g := w.read()
		if !hasReplicas(g.HostGroup) {
			w.release()
			return
		}
		err := errors.Join(w.noteConversions(ctx, g), w.noteDump(ctx, g))
		if err == nil && (len(w.waiting) > 0 || time.Now().After(w.next)) {
			err = w.look(ctx, g)
		}
		if errors.Is(err, errHandOver) {
			continue
		}
		w.release()
		if err == nil {
			err = w.runOverLarge(ctx, g)
		}
		if err != nil && ctx.Err() == nil { // the marks have not moved, so the next look covers the same
			w.env.Log.Debug("the look for unlogged writes is repeated", "group", w.name, "error", err)
		}
	}
}

// rest pauses until a hand-over asks for a look.
func (w *watcher) rest(ctx context.Context, pause time.Duration) {
	select {
	case done := <-w.hurry:
		w.waiting = append(w.waiting, done)
	case <-time.After(pause):
	case <-ctx.Done():
	}
}

func (w *watcher) release() {
	for _, done := range w.waiting {
		close(done)
	}
	w.waiting = nil
}

// read takes the group and its record from the newest state.
func (w *watcher) read() group {
	state := w.env.Store.State()
	g := group{state.Group(w.name), state, w.env.Agents}
	if g.HostGroup != nil {
		w.record = fsm.VerificationOf(state, g.HostGroup)
	}
	return g
}

// dueReplicas returns the replicas that can take part, with the marks that a complete look gives them. Without a hand-over it
// returns none while no server has written.
func (w *watcher) dueReplicas(g group) map[string]mark {
	primary, _ := g.agents.Beat(g.Primary())
	if primary.Written == 0 || g.busy() != "" || !eligibility.PrimaryOpen(g.HostGroup, &primary) {
		return nil
	}
	if now := g.starts()[g.Writable]; now != w.primary {
		w.primary, w.marks = now, map[string]mark{}
	}
	due, changed := map[string]mark{}, len(w.waiting) > 0
	for _, address := range g.replicas() {
		beat, _ := g.agents.Beat(address)
		keepsUp := beat.LagMS >= 0 && beat.LagMS <= lookLag.Milliseconds() && beat.HungMS == 0
		if g.present(address) && keepsUp && time.Now().After(w.marks[address].postponed.until) {
			due[address] = mark{at: time.Now(), written: [2]uint64{primary.Written, beat.Written}, started: beat.Started}
			changed = changed || due[address].written != w.marks[address].written
		}
	}
	if !changed {
		return nil
	}
	return due
}

// look does the second and the third step.
func (w *watcher) look(ctx context.Context, g group) error {
	due := w.dueReplicas(g)
	if len(due) == 0 {
		return nil
	}
	began := time.Now()
	defer func() { w.next = time.Now().Add(max(looksApart, lookRest*time.Since(began))) }()
	counted, err := w.orderLook(ctx, g, due, api.CompareRequest{Unlogged: &api.UnloggedLook{CountOnly: true}})
	if err != nil {
		return err
	}
	since := time.Now()
	var outrun bool
	for address, now := range due {
		now.primary, now.own = counted.Writes[g.Primary()], counted.Writes[address]
		if last := w.marks[address]; now.outruns(last) {
			outrun, since = true, slices.MinFunc([]time.Time{since, w.coveredUntil(g, last)}, time.Time.Compare)
		}
		due[address] = now
	}
	if outrun {
		if err := w.compareChanged(ctx, g, due, since); err != nil {
			return err
		}
	}
	maps.Copy(w.marks, due)
	return nil
}

// outruns reports whether the counters allow for unlogged writes since an earlier mark. The servers are read at different moments,
// so the rows of a busy group never agree exactly.
func (m mark) outruns(last mark) bool {
	if last.at.IsZero() || m.started != last.started {
		return true
	}
	primaryRows, ownRows := m.primary.Rows-last.primary.Rows, m.own.Rows-last.own.Rows
	return m.primary.DDL-last.primary.DDL != m.own.DDL-last.own.DDL || primaryRows > ownRows+ownRows/10
}

// coveredUntil returns the time from which a replica needs a look. What the primary has applied as a replica is no reason for one.
func (w *watcher) coveredUntil(g group, last mark) time.Time {
	if !last.at.IsZero() {
		return last.at
	}
	beat, _ := g.agents.Beat(g.Primary())
	return time.Now().Add(-min(firstLookBack, w.env.Now().Sub(time.Unix(0, g.LastEnd)), time.Duration(beat.UptimeS+1)*time.Second))
}

// orderLook sends one order of a look. It goes on without the replicas that hold it up, and takes them out of due.
func (w *watcher) orderLook(ctx context.Context, g group, due map[string]mark, request api.CompareRequest) (api.CompareAnswer, error) {
	request.SliceMS, request.Percent, request.Unlogged.LagMS = lookSlice.Milliseconds(), 100, lookLag.Milliseconds()
	if len(w.waiting) > 0 {
		request.Unlogged.LagMS = handOverLag.Milliseconds()
	}
	for len(due) > 0 {
		request.Replicas = slices.Sorted(maps.Keys(due))
		answer, err := w.order(ctx, g, request)
		if err != nil || len(answer.Obstacles) == 0 {
			return answer, err
		}
		for _, o := range answer.Obstacles {
			if _, replica := due[o.Server]; !replica && o.Kind != api.ObstacleAccount {
				return answer, errors.New(o.Server + ": " + o.Reason)
			}
			w.postponeLook(due, o)
		}
	}
	return api.CompareAnswer{}, errors.New("no replica can take part")
}

// postponeLook takes the replicas that an obstacle concerns out of the looks for a while. One of the primary concerns all.
func (w *watcher) postponeLook(due map[string]mark, o api.CompareObstacle) {
	_, replica := due[o.Server]
	for address := range due {
		if replica && address != o.Server {
			continue
		}
		last, pause := w.marks[address], time.Duration(0)
		if o.Kind == api.ObstacleAccount {
			pause = lookAgain.After(last.postponed.pause)
			w.env.Log.Info("unlogged writes would go unnoticed", "group", w.name, "datasource", o.Server, "reason", short(o.Reason), "retry", pause)
		}
		last.postponed = postponement{time.Now().Add(pause), pause}
		w.marks[address] = last
		delete(due, address)
	}
}

// compareChanged compares the tables that have changed since a time, and stores each difference at once. It also compares the tables
// that some server is known to lack, so that such a difference ends when the table is dropped or loaded there.
func (w *watcher) compareChanged(ctx context.Context, g group, due map[string]mark, since time.Time) error {
	var recheck, standing []string
	for _, d := range w.record.Differences {
		if lacksTable(d) {
			recheck = append(recheck, d.Table)
		}
	}
	for cursor := ""; ; {
		began := time.Now()
		answer, err := w.orderLook(ctx, g, due, api.CompareRequest{
			Cursor: cursor, Recent: &api.RecentTables{Tables: recheck}, Unlogged: &api.UnloggedLook{WithinMS: time.Since(since).Milliseconds()},
		})
		if err != nil {
			return err
		}
		if !answer.Done && answer.Cursor == cursor {
			return errors.New(nothingCompared)
		}
		news := w.takeDifferences(g, answer, "")
		for _, d := range answer.Differences {
			if d.Kind == api.DifferentTable && !d.Harmless {
				standing = append(standing, d.Table)
			}
		}
		for _, u := range answer.Uncompared {
			standing = append(standing, u.Table)
		}
		standing, w.large = append(standing, answer.Unfinished...), union(w.large, answer.Unfinished)
		if answer.Done {
			news = w.endMended(g, due, recheck, standing) || news
		}
		if news {
			err = w.save(ctx)
		}
		if err != nil || answer.Done {
			return err
		}
		cursor = answer.Cursor
		if len(w.waiting) == 0 {
			w.rest(ctx, lookRest*time.Since(began))
			if len(w.waiting) > 0 {
				return errHandOver
			}
		}
		now := w.read()
		if now.HostGroup == nil || now.Generation != g.Generation {
			return fmt.Errorf("host group %s has changed", w.name)
		}
		maps.DeleteFunc(due, func(address string, _ mark) bool { return !now.present(address) })
	}
}

func lacksTable(d fsm.Difference) bool {
	return d.Kind == api.DifferentTable && slices.ContainsFunc(d.Sides, func(s fsm.Side) bool { return s.Absent })
}

// endMended ends the differences in rechecked tables that a whole look has not found again. The look has listed all names on each
// server, so a renamed table has a difference of its own by now.
func (w *watcher) endMended(g group, compared map[string]mark, rechecked, standing []string) (news bool) {
	missed := func(address string) bool {
		_, took := compared[address]
		return !took && address != g.Primary()
	}
	before := len(w.record.Differences)
	w.record.Differences = slices.DeleteFunc(slices.Clone(w.record.Differences), func(d fsm.Difference) bool {
		open := slices.ContainsFunc(standing, func(name string) bool { return includes(name, d) })
		return lacksTable(d) && slices.Contains(rechecked, d.Table) && !open && !slices.ContainsFunc(servers(d), missed)
	})
	return len(w.record.Differences) < before
}

// runOverLarge starts an ordinary run over the suspect tables that a look has not finished, which an operator can follow and
// cancel. Such runs are an hour apart, because a suspicion can be false again and again.
func (w *watcher) runOverLarge(ctx context.Context, g group) error {
	waits := w.record.Run.Running() || g.busy() != "" || g.Maintenance.Active(w.env.Now().UnixNano())
	if len(w.large) == 0 || waits || time.Since(w.largeRun) < longestDelay {
		return nil
	}
	tables := slices.DeleteFunc(slices.Clone(w.large), func(table string) bool {
		return slices.ContainsFunc(w.record.Differences, func(d fsm.Difference) bool {
			return d.Table == table && d.Kind == api.DifferentRows && eligibility.AllLackRows(fsm.Verification{Differences: []fsm.Difference{d}}, g.Primary(), g.replicas())
		})
	})
	if len(tables) > 0 {
		run := fsm.VerifyRun{By: byUnlogged, Auto: true, Servers: g.starts()}
		if len(tables) <= fsm.MaxVerifyItems {
			run.Only = tables
		}
		w.largeRun = time.Now()
		if err := w.propose(ctx, &fsm.StartVerify{Group: g.Name, Run: run}); err != nil {
			return err
		}
	}
	w.large = nil
	return nil
}
