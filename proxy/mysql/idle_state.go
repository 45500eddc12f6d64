package mysql

import "time"

// idlePhase says whether a session waits for its client, and who has a reason to wake it.
//
// A session goes from busy to one of the idle phases, perhaps from there to a woken phase, and back to busy.
type idlePhase uint8

const (
	// busy: the session logs in, serves a command, or does the work for which it was woken.
	busy idlePhase = iota
	// idleRecorded: the proxy has all of the session's state. Only the pool wakes such a session.
	idleRecorded
	// idleNeedsInspection: only the server knows a part of the state, as after a CALL. A switch wakes the session to read it.
	idleNeedsInspection
	// idleVerifyLater is idleNeedsInspection with values that can be verified without the client noticing, as LAST_INSERT_ID() after
	// an INSERT on MariaDB. The next sweep may come at once, so it only moves the session on to idleVerifyNext.
	idleVerifyLater
	// idleVerifyNext: at the next sweep the client has been quiet for a whole interval, and the sweeper wakes the session.
	// A later switch then need not wait for it.
	idleVerifyNext
	// wokenRecorded: the read of an idleRecorded session was interrupted, and its goroutine has not run yet.
	wokenRecorded
	// wokenNeedsInspection is the same for the other idle phases. A switch waits for such a session.
	wokenNeedsInspection
)

// idleState is a session's idlePhase, with its transitions. The zero value is busy. control.mu guards it.
type idleState struct {
	phase   idlePhase
	periods uint64        // counts the calls of begin, so that CloseIdle can tell one long pause from many short ones
	done    chan struct{} // in the woken phases: the session closes it after its work
	unpinAt time.Time     // when the sweeper wakes the session in any idle phase; zero: never
}

// waiting reports whether the session's goroutine waits for a command. It then changes nothing in its state.State.
func (i *idleState) waiting() bool { return i.phase != busy }

// needsInspection reports whether the session waits for a command while only its server knows a part of its state.
func (i *idleState) needsInspection() bool {
	return i.waiting() && i.phase != idleRecorded && i.phase != wokenRecorded
}

// begin moves a busy session to an idle phase.
func (i *idleState) begin(phase idlePhase) {
	i.phase = phase
	i.periods++
}

// sweep counts a round of the sweeper, and reports whether it is time to wake the session.
func (i *idleState) sweep() (due bool) {
	if i.waiting() && !i.unpinAt.IsZero() && time.Now().After(i.unpinAt) {
		return true
	}
	if i.phase == idleVerifyLater {
		i.phase = idleVerifyNext
		return false
	}
	return i.phase == idleVerifyNext
}

// wake moves an idle session to a woken phase. It reports false if the session is busy, or was woken already.
func (i *idleState) wake() bool {
	switch i.phase {
	case busy, wokenRecorded, wokenNeedsInspection:
		return false
	case idleRecorded:
		i.phase = wokenRecorded
	case idleNeedsInspection, idleVerifyLater, idleVerifyNext:
		i.phase = wokenNeedsInspection
	}
	i.done = make(chan struct{})
	return true
}

// end makes the session busy. It returns the channel to close if the session was woken, and otherwise nil.
func (i *idleState) end() (done chan struct{}) {
	done, i.done, i.phase = i.done, nil, busy
	return done
}
