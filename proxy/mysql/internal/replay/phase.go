package replay

// phase says what the end of a session's server connection would mean, or has meant.
//
// Without a failure a session alternates between quiet and inFlight. A failure leads from either to lost, perhaps from there to
// replaying, and back to quiet.
type phase uint8

const (
	// quiet: no command with a ticket is running. The end of the connection is a loss only in an open transaction.
	quiet phase = iota
	// inFlight: a command has a ticket and no complete answer. It may have written or opened a transaction, so the end of the
	// connection is a loss in any case.
	inFlight
	// lost: the connection has ended, and a replay is still to be decided. New work of the host group waits for that.
	lost
	// replaying: a Run uses the session. It handles the failures of its own connections, so they start no second Run.
	replaying
)

// aftermath is what finished replays have left for the session to do. It is apart from phase, because it outlasts a further loss.
type aftermath uint8

const (
	// settled: there is nothing to do.
	settled aftermath = iota
	// replayed: the transaction's writes have run again. The next try of a command must check the session's variables again.
	replayed
	// refused: the transaction is gone, and the client's error must say why it was not replayed.
	refused
	// replayedThenRefused is both: a replayed transaction was lost again before the next try.
	replayedThenRefused
)

// progress is a session's phase and aftermath, with their transitions. The zero value is quiet and settled.
type progress struct {
	phase phase
	loss  *Loss // set while lost or replaying

	aftermath aftermath
	refusal   *Refusal // set while refused or replayedThenRefused
}

// try begins a try of a client's command, and reports whether it is the first since a replay. It drops the loss of an earlier
// try, which has needed no replay.
func (p *progress) try(hasTicket bool) (afterReplay bool) {
	p.rest()
	if hasTicket {
		p.phase = inFlight
	}
	switch p.aftermath {
	case settled, refused:
		return false
	case replayed:
		p.aftermath = settled
	case replayedThenRefused:
		p.aftermath = refused
	}
	return true
}

// answer ends a try that has its complete answer.
func (p *progress) answer() {
	if p.phase == inFlight {
		p.phase = quiet
	}
}

// atStake reports whether the end of the connection would be a new loss.
func (p *progress) atStake(inTransaction bool) bool {
	return p.phase == inFlight || p.phase == quiet && inTransaction
}

// lose moves a session that has something atStake to lost.
func (p *progress) lose(l *Loss) { p.phase, p.loss = lost, l }

// beginReplay moves a lost session to replaying.
func (p *progress) beginReplay() { p.phase = replaying }

// conclude records the result of a Run. why is nil if the session goes on.
func (p *progress) conclude(why *Refusal) {
	p.refusal = why
	switch {
	case why == nil:
		p.aftermath = replayed
	case p.aftermath == replayed:
		p.aftermath = replayedThenRefused
	case p.aftermath == settled:
		p.aftermath = refused
	}
}

// rest makes the session quiet from any phase. New work no longer waits for it.
func (p *progress) rest() {
	if p.loss != nil {
		p.loss.Close()
		p.loss = nil
	}
	p.phase = quiet
}

// forgetRefusal keeps a refusal out of the client's later errors.
func (p *progress) forgetRefusal() {
	p.refusal = nil
	switch p.aftermath {
	case settled, replayed:
	case refused:
		p.aftermath = settled
	case replayedThenRefused:
		p.aftermath = replayed
	}
}
