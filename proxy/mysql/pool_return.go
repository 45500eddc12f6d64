package mysql

import (
	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/link"
	"github.com/zerokeeper/zero/proxy/mysql/internal/pool"
	"github.com/zerokeeper/zero/proxy/mysql/internal/state"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
)

// When a session gives its pooled connection back
//
// A session keeps its connection between commands, because a change of owner costs several statements. It gives the
// connection back at three points, each of which calls giveBack:
//
//  1. It is idle, and the pool recalls the connection (offer, endOffer). The pool does so when another client needs
//     one, or after a long pause (pool_keep.go). A client that may still ask for warnings or counts gets a grace
//     (pool_grace.go).
//  2. It has claimed that grace while other clients wait, and its next statement asks for no such value (yieldsBefore).
//  3. A switch is about to hold its write, and more than half of the pool is taken (yieldsWhileHeld).
//
// It keeps the connection at all three while whyKeepConnection gives a reason, such as an open transaction or a
// temporary table.
//
// A session that ends, changes its user or moves to another primary leaves its connection in any case (poolOrClose).

// whyKeepConnection gives a reason for the session to keep its connection. It gives none if giveBack may be tried, which can still
// find a reason: this runs after every command, so it examines neither prepared statements nor the effects of routines.
func (br *borrower) whyKeepConnection() state.Pin {
	switch {
	case br.state.InTransaction() && !br.state.LocksTables(): // InTransaction is also true under LOCK TABLES, which Pin names
		return state.Pin{Text: "it has an open transaction"}
	case br.idReadOn == br.ctl.backend:
		return state.Pin{Text: "it has read CONNECTION_ID()"}
	case br.state.Has(sqltext.LeftSequence):
		return state.Pin{Text: "it has advanced a sequence"}
	case br.state.Profiled():
		return state.Pin{Text: "it has turned on profiling or the optimizer trace"}
	case br.giveBackFailure.Text != "":
		return br.giveBackFailure
	}
	if br.state.Unpins && br.ctl.ticket == nil {
		if in := br.state.Inspector(br.ctl.backend, nil); in.MayUnpin() || in.WhyStillPinned() != "" {
			return state.Pin{Text: in.WhyStillPinned()} // giveBack examines the session, unless it has done so
		}
	}
	if reason := br.state.Pin(); reason.Text != "" || br.ctl.ticket == nil {
		return reason
	}
	return state.Pin{Text: "a switch waits for it"}
}

// offer lets the pool recall the connection of a session that has become idle. It returns the slot for endOffer, or nil if
// the session has no pooled connection or must keep it.
func (br *borrower) offer(limits PoolLimits) *backend.Slot {
	var slot *backend.Slot
	var reason state.Pin
	if br.ctl.backend != nil && br.ctl.backend.Slot != nil && limits.Max > 0 {
		slot, reason = br.ctl.backend.Slot, br.whyKeepConnection()
	}
	if reason != br.ctl.pinned {
		br.ctl.mu.Lock()
		br.ctl.pinned = reason
		br.ctl.mu.Unlock()
	}
	if slot == nil || reason.Text != "" {
		return nil
	}
	if br.recall == nil {
		br.recall = func() {
			br.ctl.mu.Lock()
			defer br.ctl.mu.Unlock()
			br.ctl.wake()
		}
	}
	if br.kept == br.ctl.backend {
		slot.Rest(pool.Kept, br.recall)
	} else {
		slot.Rest(br.claimGrace(slot), br.recall)
	}
	return slot
}

// endOffer gives the connection back if the pool has recalled it and the client is still silent. A command that arrives at
// the same moment wins: the session keeps the connection, and the pool recalls another.
func (s *session) endOffer(slot *backend.Slot, silent bool) error {
	if slot == nil {
		return nil
	}
	if silent && slot.Recalled() {
		answer := s.giveBack
		if slot.Unneeded() {
			answer = s.saveState
		}
		if err := answer(); err != nil || s.ctl.backend == nil {
			return err
		}
	}
	slot.Resume()
	return nil
}

// yieldsWhileHeld reports whether a session gives its connection back before it waits for the gate. The switch waits for open
// transactions, and their applications may first read on a second connection. Held sessions must leave room for those reads.
func (br *borrower) yieldsWhileHeld() bool {
	b := br.ctl.backend
	return b != nil && b.Slot != nil && br.whyKeepConnection().Text == "" && b.Slot.Crowded()
}

// giveBack reads what only the server knows about the session, and returns the connection to its pool. The next command
// borrows one and replays the state. If some state cannot be replayed, the session keeps the connection.
func (s *session) giveBack() error {
	br := &s.borrower
	if br.kept != s.ctl.backend || s.state.Obstacle().Text != "" {
		if err := s.saveState(); err != nil || br.kept == nil {
			return err
		}
	}
	br.wrote = false // saveState has found no lock of a trigger, so that needs no reset
	s.leaveBackend()
	return nil
}

// saveState reads what only the server knows about the session. It sets borrower.kept if the session still has its connection,
// and could now do without it.
func (s *session) saveState() error {
	s.borrower.kept = nil
	if s.inspector().MayUnpin() {
		if err := s.unpin(); err != nil || s.ctl.backend == nil || s.state.RanHiddenCode() {
			return err
		}
	}
	b, br := s.ctl.backend, &s.borrower
	if br.giveBackFailure = s.state.Obstacle(); br.giveBackFailure.Text != "" {
		return nil
	}
	if !link.Quiet(b.Net) || b.Severed(s.group.Gate) {
		s.loseBackend()
		return nil
	}
	if saved, err := s.inspector().SaveLeftovers(br.wrote); err != nil {
		return s.afterLoss(false, err)
	} else if !saved {
		br.giveBackFailure = state.Pin{Text: "the server does not describe its state"}
		return nil
	}
	// inspect verifies too, but its short timeout would take a busy server for a dead one.
	if err := s.afterInspection(s.inspector().Verify(s.srv.cfg.Dialer.Timeout)); err != nil {
		return err
	}
	if err := s.inspect(); err != nil {
		return err
	}
	if br.giveBackFailure = s.state.Obstacle(); br.giveBackFailure.Text == "" && s.ctl.backend != nil {
		br.kept, br.counting, br.grace = b, false, grace{}
	}
	return nil
}

// poolOrClose disposes of a connection that no other goroutine can find any more. The connection goes to its pool if another
// client can safely use it, and is closed otherwise.
func (br *borrower) poolOrClose(b *backend.Conn, hostGroup string) {
	slot := b.Slot
	// MariaDB hands a prepared XA transaction to other sessions only when its connection closes. After a reset its locks stay.
	if slot == nil || br.state.MayHavePreparedXA() || b.Private || !betweenCommands(b) {
		b.Leave()
		return
	}
	// The next owner's login clears everything. A reset frees at once what others may wait for.
	holds := br.wrote || len(b.Stmts) > 0 || br.state.HoldsResources()
	if group, _ := br.srv.cfg.Directory.LookupGroup(hostGroup); !reusable(group, b) || holds && b.Reset(br.srv.cfg.Dialer.Timeout) != nil {
		b.Leave()
		return
	}
	key := slot.Key().(poolKey)
	if b == br.optionSetOn {
		key.caps = br.ctl.client.Caps &^ unkeyedCaps
	}
	b.PassTo(nil)
	b.Settle()
	b.Slot, b.Stmts, br.optionSetOn = nil, nil, nil
	slot.Put(key, b)
}

// betweenCommands reports whether b can take a command, and has nothing left of an earlier answer.
func betweenCommands(b *backend.Conn) bool { return !b.Busy && !b.HalfClosed && len(b.Unread()) == 0 }
