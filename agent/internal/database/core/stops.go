package core

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/internal/statefile"
)

// zero starts only what it has stopped itself. A server does not say who has stopped its applier or its event scheduler. So the
// agent notes that one runs, and withdraws the note before each stop of its own. A stop under that note is a person's.

// ErrStoppedByHand is returned by Follow if the replica can receive only after its applier has run.
var ErrStoppedByHand = errors.New("a person has stopped the applier")

// leftRunning is the content of statefile.Running.
type leftRunning struct {
	// These are about one process of the server, because a restart stops everything.
	Process   int64 `json:"process"`             // its State.Started
	Applier   bool  `json:"applier,omitempty"`   // of the default connection, or of a standby's channel
	Until     bool  `json:"until,omitempty"`     // zero has started the applier with UNTIL, so that it stops by itself
	Scheduler bool  `json:"scheduler,omitempty"` // on a primary

	// SchedulerStopped lasts until the scheduler runs on the group's primary again.
	SchedulerStopped bool `json:"schedulerStopped,omitempty"`
}

// Stops tells a person's stops from zero's. Until Open, every stop counts as zero's.
type Stops struct {
	file statefile.File
	log  hclog.Logger

	mu      sync.Mutex    // a leaf
	writing chan struct{} // closed once the file has left; nil: it has
	open    bool
	left    leftRunning
	byHand  bool   // the last reading found the applier stopped by a person
	alone   bool   // the receiver has run meanwhile, so no fence has caused that stop
	sending int    // zero's starts and stops in flight
	changes uint64 // counts their beginnings and ends; a reading that overlaps one proves nothing
}

// Open reads what the agent's last process has noted in dir. Only the agent calls it, before it uses the server.
func (m *Stops) Open(dir string, log hclog.Logger) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.open, m.file, m.log = true, statefile.Running.In(dir), log
	if _, err := m.file.Read(&m.left); err != nil {
		log.Warn("the agent may start an applier or an event scheduler that a person has stopped", "error", err)
	}
}

// notePatience bounds the wait for the file, because neither a check of the server nor a failover may depend on the agent's disk.
const notePatience = 200 * time.Millisecond

// update runs change under mu, and stores what it has changed. It does nothing before Open.
func (m *Stops) update(change func()) {
	m.mu.Lock()
	was := m.left
	if m.open {
		change()
	}
	changed := m.left != was
	if changed && m.writing == nil {
		m.writing = make(chan struct{})
		go m.write()
	}
	m.mu.Unlock()
	if changed {
		m.awaitFile()
	}
}

// write brings the file up to date. Only a disk that hangs keeps it running after Server.Close.
func (m *Stops) write() {
	for current := false; !current; {
		left := m.noted()
		if err := m.file.Write(left); err != nil {
			m.log.Warn("the agent's next process may not know who has stopped the applier or the event scheduler", "error", err)
		}
		m.mu.Lock()
		if current = m.left == left; current {
			close(m.writing)
			m.writing = nil
		}
		m.mu.Unlock()
	}
}

func (m *Stops) awaitFile() {
	m.mu.Lock()
	written := m.writing
	m.mu.Unlock()
	if written == nil {
		return
	}
	select {
	case <-written:
	case <-time.After(notePatience):
	}
}

func (m *Stops) noted() leftRunning {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.left
}

// reading precedes a query whose result goes to sawApplier or sawState.
type reading struct {
	changes uint64
	quiet   bool
}

func (m *Stops) reading() reading {
	m.mu.Lock()
	defer m.mu.Unlock()
	return reading{m.changes, m.sending == 0}
}

// counts needs mu.
func (m *Stops) counts(r reading) bool { return r.quiet && r.changes == m.changes }

// send runs a statement of zero between two changes of the note. The second follows only its success.
func (m *Stops) send(before func(), statement func() error, after func()) error {
	m.update(func() {
		m.sending++
		m.changes++
		before()
	})
	err := statement()
	m.update(func() {
		m.sending--
		m.changes++
		if err == nil {
			after()
		}
	})
	return err
}

// ReleaseApplier makes a stop of the applier, past or imminent, count as zero's.
func (m *Stops) ReleaseApplier() {
	m.update(func() {
		m.changes++
		m.left.Applier, m.byHand, m.alone = false, false, false
	})
}

// releaseFenced is ReleaseApplier for a channel that may have been fenced by the guard, which is another process.
func (m *Stops) releaseFenced() {
	m.mu.Lock()
	alone := m.alone
	m.mu.Unlock()
	if !alone {
		m.ReleaseApplier()
	}
}

// ApplierStoppedByHand is Replication.StoppedByHand of the last reading.
func (m *Stops) ApplierStoppedByHand() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.byHand
}

// sawApplier sets r.StoppedByHand. r may be nil. An applier that has failed is zero's to try again.
func (m *Stops) sawApplier(at reading, r *Replication) {
	m.update(func() {
		stopped := r != nil && !r.Applying()
		if m.counts(at) {
			if r == nil || stopped && r.SQLErrno != 0 {
				m.left.Applier = false
			}
			m.byHand = stopped && m.left.Applier
			m.alone = m.byHand && (m.alone || r.ReceiverRuns())
		}
		if r != nil {
			r.StoppedByHand = stopped && m.byHand
		}
	})
}

// sawState follows sawApplier, and knows the server's process. With idle, no operation of zero may be about to stop something.
// It reports whether the applier runs without a note.
func (m *Stops) sawState(at reading, st *State, idle bool) (unnoted bool) {
	r := cmp.Or(st.Replication, st.Channel)
	m.update(func() {
		if m.left.Process != st.Started {
			m.left = leftRunning{Process: st.Started, SchedulerStopped: m.left.SchedulerStopped}
			m.byHand, m.alone = false, false
			if r != nil {
				r.StoppedByHand = false
			}
		}
		if !m.counts(at) {
			return
		}
		switch on := st.EventScheduler == "ON"; {
		case on && idle && st.Open():
			m.left.Scheduler, m.left.SchedulerStopped = true, false
		case !on && m.left.Scheduler:
			m.left.Scheduler, m.left.SchedulerStopped = false, true
		}
		m.left.Until = m.left.Until && r.Applying()
		unnoted = idle && r.Applying() && !m.left.Applier && !m.left.Until
	})
	return unnoted
}

// pendingStops finds a stop that has outlived its caller, and an applier that rolls back after a KILL.
const pendingStops = `SELECT ID FROM information_schema.PROCESSLIST
WHERE INFO LIKE 'STOP SLAVE%' OR INFO LIKE 'STOP REPLICA%' OR USER = 'system user' AND COMMAND = 'Killed'`

// judgeStops completes a State whose reading began at at. It notes an applier that somebody else has started.
func (s *Server) judgeStops(ctx context.Context, c *Session, at reading, st *State) error {
	m := &s.Stops
	if !m.sawState(at, st, len(s.changing) == 0) {
		return nil
	}
	if pending, err := c.Query(ctx, "look for a pending stop", pendingStops); err != nil || len(pending) > 0 {
		return err
	}
	all, err := c.Connections(ctx) // such a stop may have ended since the first reading
	if err == nil && cmp.Or(all.Default, all.Channel).Applying() {
		m.update(func() { m.left.Applier = m.left.Applier || m.counts(at) })
	}
	return err
}

// noting runs a statement, and keeps the note if that starts or stops an applier. Every statement of a Session passes here, so
// that no stop of zero can be taken for a person's.
func (c *Session) noting(ctx context.Context, statement string, exec func() error) error {
	verb, rest, _ := strings.Cut(statement, " ")
	replication := strings.HasPrefix(rest, "SLAVE") || strings.HasPrefix(rest, "REPLICA")
	if c.local == nil || verb != "START" && verb != "STOP" || !replication || strings.Contains(rest, "IO_THREAD") {
		return exec()
	}
	m := &c.local.Stops
	if verb == "START" {
		until := strings.Contains(rest, " UNTIL ")
		return m.send(func() { m.left.Applier, m.left.Until, m.byHand, m.alone = false, until, false, false }, exec, func() { m.left.Applier = !until })
	}
	if m.ApplierStoppedByHand() { // the person may have started it since
		if _, err := c.Connections(ctx); err != nil {
			return err
		}
	}
	return m.send(func() { m.left.Applier = m.byHand }, exec, func() {})
}
