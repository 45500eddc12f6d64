package shutdown

import (
	"context"
	"slices"
	"time"

	"github.com/zerokeeper/zero/transport/api"
	clock "github.com/zerokeeper/zero/transport/lease"
)

// handOverReserve is the end of a stop's wait, which is kept for moving the server's role.
const handOverReserve = 6 * time.Second

// turnWait is a stop's wait for the servers that other hosts are stopping. The zero value waits for nothing.
type turnWait struct {
	id      string        // differs from the stop's, so that "it is your turn" cannot pass for "you may stop"
	until   clock.Instant // the end of the stop's whole wait
	ignored int           // answers in a row that had no verdict
}

// takesTurns is false when the whole site may be shutting down, because no server would come back. A container, whose
// request is patient, cannot tell that from a restart, and its orchestrator restarts one at a time.
func (a *Announcer) takesTurns(ctx context.Context, r request) bool {
	announced := a.Contact.Stopping() != ""
	if a.PowersOff == nil || r.Patient || announced || clock.Until(r.Until) <= handOverReserve {
		return false
	}
	off, err := a.PowersOff(ctx)
	if err != nil {
		a.Log.Warn("the server's stop waits for no turn, because systemd does not say whether the host powers off", "error", err)
	}
	return err == nil && !off
}

func (a *Announcer) askForTurn(r request) {
	a.turn = turnWait{id: "turn-" + r.ID, until: r.Until}
	a.heard = a.Contact.Last().Answered
	a.Contact.AwaitTurn(a.turn.id)
}

func (a *Announcer) dropTurn() {
	a.turn = turnWait{}
	a.Contact.AwaitTurn("")
}

// listenForTurn announces the stop once waiting longer gains nothing. Silence here counts towards answerWait.
func (a *Announcer) listenForTurn() {
	a.looks++
	granted := a.turnGranted()
	tooOld := a.turn.ignored >= 2 // the first answer may be to an earlier heartbeat
	switch {
	case a.Status().Dead: // a crash must not pass for a clean stop
		a.dropTurn()
		a.verdict.Ready, a.verdict.Text = true, "nothing to hand over: the server has ended"
	case granted || tooOld || a.looks >= answerLooks:
		a.announce()
	case clock.Until(a.turn.until) <= handOverReserve:
		a.Log.Warn("the server stops out of turn: a longer `zeroagent hand-over --wait` would avoid that", "keepers", a.verdict.Text)
		a.announce()
	}
}

// turnGranted reads the keepers' answer, if there is a new one.
func (a *Announcer) turnGranted() bool {
	last := a.Contact.Last()
	if last.Answered.Equal(a.heard) {
		return false
	}
	a.heard = last.Answered
	i := slices.IndexFunc(last.Grants, func(g api.Grant) bool { return g.Stop != nil && g.Stop.ID == a.turn.id })
	if i < 0 {
		a.turn.ignored++
		return false
	}
	verdict := last.Grants[i].Stop
	if !verdict.Ready && verdict.Text != a.verdict.Text {
		a.Log.Info("the database server is to stop", "keepers", verdict.Text)
		a.verdict.Text = verdict.Text
	}
	a.looks, a.turn.ignored = 0, 0
	return verdict.Ready
}
