package switching

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/faultpoint"
)

// This file starts work ahead of its step's entry, so that clients do not wait for the log. The previous step must allow
// that work too. R6 holds: every order carries the stamp of an applied entry.

// propose writes a step's outcome, and the next step's if that is ready. The second entry is a compare-and-set on the
// first (R7), so a refusal of the first stops both.
func (d *driver) propose(ctx context.Context, s *fsm.Switch, out *outcome) error {
	d.notePause(s, out)
	d.survey.enlist(s, out)
	d.survey.storeConfirmed(s, out)
	row := []fsm.Command{out.command(s, s.State)}
	if out.then != nil {
		row = append(row, out.then.command(s, out.to))
	}
	proven := d.Proofs.ByEntry() // R1: for the heartbeats that arrived before the entry
	results, err := d.Entries.ProposeRowInTerm(ctx, d.term, row...)
	var refusal error // a refusal proves nothing: the entry may belong to a later term
	for _, result := range results {
		if _, refusal = feature.Refused(result, nil); refusal != nil {
			break
		}
	}
	proven(cmp.Or(err, refusal))
	if now := out.last(); now == fsm.StatePromoting || now == fsm.StateRollingBack {
		d.Proofs.Hurry() // the primary's heartbeat may have arrived meanwhile
	}
	return cmp.Or(refusal, err)
}

// last returns the switch's state after the whole outcome is applied.
func (o *outcome) last() string {
	if o.then != nil {
		return o.then.to
	}
	return o.to
}

func (o *outcome) command(s *fsm.Switch, from string) *fsm.AdvanceSwitch {
	o.ID, o.Generation, o.From, o.To = s.ID, s.Generation, from, o.to
	return &o.AdvanceSwitch
}

// pendingWait is a WaitPosition call in flight.
type pendingWait struct {
	done  chan struct{} // closed when state and err are set
	state api.AgentState
	err   error
}

// errNotAsked: the candidate was not asked in the step before.
var errNotAsked = errors.New("not asked yet")

// beginReaching asks the candidate whether it has the fenced primary's position, while the fence's entry is written. The
// question changes nothing. The answer stays true, because the fenced primary writes nothing more.
func (d *driver) beginReaching(ctx context.Context, s *fsm.Switch, position fsm.Position) {
	if position.GTIDPos == "" || s.ChangesRole() {
		return
	}
	meta, wait := d.meta(), min(d.Waits.Point, time.Duration(s.Settings.BinlogWait))
	r := &pendingWait{done: make(chan struct{})}
	d.reached = r
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), wait)
	d.work.Go(func() {
		defer cancel()
		defer close(r.done)
		r.state, r.err = d.orderAgent(ctx, s.ToAddress, api.WaitPosition, meta, waitPosition(s, position, wait))
	})
}

// reachedEarly returns the answer to beginReaching. After an error the caller must ask again.
func (d *driver) reachedEarly() (api.AgentState, error) {
	if d.reached == nil {
		return api.AgentState{}, errNotAsked
	}
	<-d.reached.done
	return d.reached.state, d.reached.err
}

// withPosition appends the commit to a fence's outcome if the candidate catches up soon enough. Both entries then enter
// the log together. R6 holds: the question carries the applied fencing stamp, and promotion waits for the commit. R7
// holds: the commit is a compare-and-set on the first entry, and fails after an abort.
func (d *driver) withPosition(ctx context.Context, s *fsm.Switch, out outcome) outcome {
	d.beginReaching(ctx, s, out.Position)
	if d.reached == nil || faultpoint.Armed(point(fsm.StateCatchingUp, "before"), point(fsm.StateCatchingUp, "after")) {
		return out
	}
	soon, cancel := context.WithTimeout(ctx, d.Waits.Ahead)
	defer cancel()
	select {
	case <-d.reached.done:
	case <-soon.Done():
		return out
	}
	if d.reached.err != nil {
		return out // catchingUp asks again
	}
	fenced := *s
	fenced.Position = out.Position
	if !d.primaryHasAll(&fenced) {
		return out // R27: the position is not enough, and catchingUp asks the replicas
	}
	if then := d.reachPosition(ctx, &fenced); then.to == fsm.StatePromoting {
		out.then = &then
	}
	return out
}

func waitPosition(s *fsm.Switch, position fsm.Position, wait time.Duration) api.WaitPositionRequest {
	return api.WaitPositionRequest{
		HostGroup: s.Group, Candidate: candidate(s),
		GTID: position.GTIDPos, State: position.GTIDState, TimeoutMS: wait.Milliseconds(), Unblock: failover(s),
	}
}
