package backup

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"sync"
	"time"

	"github.com/zerokeeper/zero/agent/backup/crypt"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/gtid"
)

const (
	roundInterval = time.Second
	tidyPerRound  = 4 // segments; more would delay the next round
)

// continuous archives the binary log as the server writes it.
type continuous struct {
	*host
	up *uploader

	current  string          // the current file's path and identity at the last listing
	pending  [][2]string     // closed files to archive, each with its successor
	complete map[string]bool // the key is a binary log's identity, logFile.id
	reached  *gtid.Set       // by the files seen so far; nil before the first

	chainMu sync.Mutex        // held during work on a chain
	chains  map[string]*chain // the key is a binary log's identity, logFile.id
	tail    tail
	claimed string           // the file on which a job works
	merge   *backgroundMerge // nil once a round has taken its result

	mu       sync.Mutex
	asOf     time.Time // everything committed before this time is archived
	archived string
	failure  string
	cause    string // the last failure that was logged
	logged   time.Time
}

// tail counts the unmerged segments of the current file. It outlasts that file's chain, which an error or a rotation drops.
type tail struct {
	log      string
	unmerged int
}

func (c *continuous) run(ctx context.Context) {
	tick := time.NewTicker(roundInterval)
	defer tick.Stop()
	defer c.awaitMerge()
	for {
		if err := c.round(ctx); ctx.Err() == nil {
			c.note(err)
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
	}
}

// note logs the start and the end of a failure, and a new cause once a minute. A refusal lasts, so it is logged at once.
func (c *continuous) note(err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err == nil {
		if c.failure != "" {
			c.Logger.Info("continuous binlog backup works again")
		}
		c.failure = ""
		return
	}
	if c.failure == "" || c.cause != err.Error() && (errors.Is(err, mysql.ErrFiltered) || errors.Is(err, crypt.ErrPlainText) || time.Since(c.logged) >= time.Minute) {
		c.cause, c.logged = err.Error(), time.Now()
		c.Logger.Warn("continuous binlog backup failed and will retry", "error", err)
	}
	c.failure = err.Error()
	c.metrics.failures.WithLabelValues("continuous").Inc()
}

func (c *continuous) status() Status {
	c.mu.Lock()
	defer c.mu.Unlock()
	return Status{Continuous: true, Archived: c.archived, Lag: time.Since(c.asOf), Error: c.failure}
}

// Archived returns the time before which every transaction of this server is archived, and the last failure.
// The time is zero without continuous mode. Archived waits for no I/O.
func (b *Binlogs) Archived() (asOf time.Time, failure string) {
	c := b.continuous
	if c == nil {
		return time.Time{}, ""
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.asOf, c.failure
}

// NoteNewHistory says that the server's binary log has begun anew on other data, which is no gap. A swap of the data can be over
// between two rounds of continuous mode.
func (b *Binlogs) NoteNewHistory() { b.current().host.replaced.Store(true) }

// round archives everything that is committed at its start.
func (c *continuous) round(ctx context.Context) error {
	start := time.Now()
	group, err := c.Group()
	if err != nil {
		c.reached = nil // a clone or a rewind may begin the binary log anew, which is no gap
		return err
	}
	if c.replaced.Swap(false) {
		c.reached = nil
	}
	if c.up == nil || c.up.Group != group {
		c.up, c.current, c.complete, c.reached = c.uploader(c.Storage, group), "", nil, nil
	}
	f, err := c.openCurrent(ctx)
	if err != nil {
		return err
	}
	defer f.Close()
	if !f.settled {
		return nil
	}
	if c.current != f.Name()+f.id {
		if err := c.relist(ctx, f); err != nil {
			return err
		}
	}
	whole, err := c.archiveClosed(ctx)
	if err != nil {
		return err
	}
	p, err := c.archive(ctx, f)
	if err == nil && !p.claimed && !stateOf(p.state).Covers(f.facts.executed) {
		err = fmt.Errorf("the server has committed %q, which %s lacks", f.facts.executed.Minus(stateOf(p.state)), f.info.Name())
	}
	if err == nil && whole && !p.claimed && !c.behind.Load() {
		c.up.lastLook = look{p.state, start}
		c.mu.Lock()
		c.asOf, c.archived = start, p.state
		c.mu.Unlock()
	}
	return err
}

// relist finds the closed files that are not known to be complete, and forgets the files that are gone.
func (c *continuous) relist(ctx context.Context, current *logFile) error {
	paths, err := c.listThrough(ctx, current)
	if err != nil {
		return err
	}
	complete := map[string]bool{}
	c.pending = nil
	for i, next := range paths[1:] {
		if f, err := c.openClosed(paths[i], next); err == nil { // archiveClosed reports the error
			f.Close()
			if c.complete[f.id] {
				complete[f.id] = true
				continue
			}
		}
		c.pending = append(c.pending, [2]string{paths[i], next})
	}
	c.current, c.complete = current.Name()+current.id, complete
	c.chainMu.Lock()
	defer c.chainMu.Unlock()
	c.chains = map[string]*chain{}
	return nil
}

// archiveClosed works through the pending files, and reports whether all readable files are archived.
// A damaged or missing file does not stop the later files.
func (c *continuous) archiveClosed(ctx context.Context) (whole bool, err error) {
	whole = true
	for i := 0; i < len(c.pending); {
		var p progress
		f, err := c.openClosed(c.pending[i][0], c.pending[i][1])
		missing := errors.Is(err, fs.ErrNotExist)
		if err == nil {
			p, err = c.archive(ctx, f)
			f.Close()
		}
		switch {
		case missing: // checkGap sees what that means
		case torn(err), errors.Is(err, errAnonymous):
			c.reportGap(err.Error())
		case err != nil:
			return false, err
		case p.claimed, p.untidy:
			whole = whole && !p.claimed
			i++
			continue
		default:
			c.complete[f.id] = true
		}
		c.pending = slices.Delete(c.pending, i, i+1)
	}
	return whole, nil
}

// progress is the outcome of one round's work on a file.
type progress struct {
	state   string // the archived GTID state
	claimed bool   // a job works on the file, so nothing was done
	untidy  bool   // a merge runs, or spare segments are left
}

func (c *continuous) archive(ctx context.Context, f *logFile) (p progress, err error) {
	c.chainMu.Lock()
	defer c.chainMu.Unlock()
	c.checkGap(f)
	if f.id == "" || f.id == c.claimed {
		if f.final != nil {
			c.reach(*f.final)
		}
		return progress{state: f.initial.String(), claimed: f.id != ""}, nil
	}
	ch := c.chains[f.id]
	delete(c.chains, f.id) // only a chain without errors returns to the table
	if ch == nil {
		if ch, err = c.up.load(ctx, f); err == nil && c.tail.log == f.id {
			ch.unmerged = min(c.tail.unmerged, len(ch.segments))
		}
	}
	if err == nil {
		err = ch.extend(ctx, f, 1)
	}
	if err != nil {
		return p, err
	}
	err = c.compact(ctx, ch, f)
	if f.final == nil || c.tail.log == f.id {
		c.tail = tail{f.id, ch.unmerged}
	}
	if err != nil {
		return p, err
	}
	_, p.state = ch.end(f)
	if p.untidy = len(ch.spare) > 0 || c.merges(f.id); p.untidy || f.final == nil {
		c.chains[f.id] = ch
	}
	state, err := gtid.ParseState(p.state)
	if err == nil {
		c.reach(state)
	}
	return p, err
}

// compact takes the result of the last merge, starts the next one if it is due, and removes some spare segments.
// The caller holds chainMu.
func (c *continuous) compact(ctx context.Context, ch *chain, f *logFile) error {
	// A closed file cannot put its last merge off, because the next rotation would forget its unmerged segments.
	if m := c.merge; m != nil && (m.ended() || f.final != nil && ch.unmerged > 1) {
		<-m.done
		c.merge = nil
		if m.err != nil {
			delete(c.chains, m.log)
			return fmt.Errorf("merge segments: %w", m.err)
		}
		target := c.chains[m.log] // without one, the next load finds the merged segments
		if m.log == f.id {
			target = ch
		}
		if target != nil && target.uploader == m.from.uploader {
			for _, s := range m.merged {
				target.replaceWith(s)
			}
		}
	}
	if c.merge == nil {
		first, due := ch.mergeDue()
		if !due && f.final != nil {
			first, due = ch.closeDue()
		}
		if due {
			var err error
			if c.merge, err = ch.startMerge(ctx, f, first); err != nil {
				return err
			}
		}
	}
	// A chain that was loaded during the merge may list the merged segment, which the merge may still have to upload again.
	if !c.merges(f.id) || c.merge.from == ch {
		c.tidy(ctx, ch, f, tidyPerRound)
	}
	return nil
}

// merges reports whether a merge of this binary log runs, or has a result that no round has taken. The caller holds chainMu.
func (c *continuous) merges(id string) bool { return c.merge != nil && c.merge.log == id }

func (c *continuous) awaitMerge() {
	c.chainMu.Lock()
	defer c.chainMu.Unlock()
	if c.merge != nil {
		<-c.merge.done
	}
}

// checkGap notices transactions before f that left the server without a copy.
func (c *continuous) checkGap(f *logFile) {
	purged, _ := c.purged.Load().(gtid.Set)
	if c.reached != nil && !c.reached.Union(purged).Covers(f.initial) {
		c.reportGap(fmt.Sprintf("the archive reaches %q, but %s begins after %q", c.reached, f.info.Name(), f.initial))
	}
	c.reach(f.initial)
}

func (c *continuous) reach(state gtid.Set) {
	if c.reached != nil {
		state = c.reached.Union(state)
	}
	c.reached = &state
}

// claim keeps continuous mode away from a file until the next claim. Two writers would make overlapping segments.
func (c *continuous) claim(id string) {
	c.chainMu.Lock()
	defer c.chainMu.Unlock()
	c.claimed = id
	if c.tail.log == id { // the job verifies these very segments
		c.tail = tail{}
	}
	if c.merges(id) {
		<-c.merge.done
		c.merge.merged = nil // the job loads them, and may upload them again
	}
	delete(c.chains, id)
}
