package agent

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/zerokeeper/zero/agent/internal/keepers"
	"github.com/zerokeeper/zero/agent/internal/lease"
	"github.com/zerokeeper/zero/transport/api"
	clock "github.com/zerokeeper/zero/transport/lease"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	// firstRetry is the pause after a failed heartbeat, and doubles up to lastRetry. Both are short: elections end soon,
	// and the lease is running out.
	firstRetry = 20 * time.Millisecond
	lastRetry  = 80 * time.Millisecond
	// twinRetry is the pause of an agent whose datasource has another agent.
	twinRetry = time.Second
	// stoppedBeat is the pause while a failover has stopped the receiver. After a rollback, commits wait for the next grant.
	stoppedBeat = 150 * time.Millisecond
	// heldCheck delays the check of the server while clients wait for a switch. Most switches are over by then.
	heldCheck = 50 * time.Millisecond
)

// beat sends heartbeats until ctx ends. It logs an outage once.
func (a *Agent) beat(ctx context.Context, link Link) {
	select {
	case <-ctx.Done():
	case <-a.server.FirstCheck(): // the first heartbeat identifies the server
	}
	select {
	case <-ctx.Done():
	case <-a.lease.Secured(): // R14: read-only before the first heartbeat
	}
	retry := wait.Backoff{Min: firstRetry, Max: lastRetry}
	told, heard := false, time.Now()
	for seq := uint64(1); ctx.Err() == nil; seq++ {
		began := clock.Now()
		err := a.beatOnce(ctx, link, seq)
		pause := a.contact.Interval()
		if m := a.memory.Get(); m.StoppedAt(m.Stamp) {
			pause = min(pause, stoppedBeat)
		}
		switch {
		case ctx.Err() != nil:
			return
		case a.noteConflict(err):
			told, heard = false, time.Now()
			wait.Sleep(ctx, twinRetry) // no component may hurry a refused agent
			continue
		case err != nil:
			if errors.Is(err, errNotConnected) {
				retry.Reset() // nothing was sent, so no keeper needs a pause
			}
			pause = min(retry.Next(), pause)
			if !told && time.Since(heard) >= keepers.MaxSilence {
				told = true
				a.log.Warn("no keeper answers; keeping the last known state", "error", err)
			}
		default:
			pause = max(pause-clock.Since(began), keepers.MinBeat) // R10: a slow answer leaves less of the lease
			if a.Switching() {
				a.backups.Cancel(ErrSwitch)
			}
			if told {
				a.log.Info("keepers answer again", "after", time.Since(heard).Round(time.Millisecond))
			}
			retry.Reset()
			told, heard = false, time.Now()
		}
		select {
		case <-ctx.Done():
		case <-a.contact.Hurried():
		case <-time.After(pause):
		}
	}
}

// noteConflict reports whether the keepers refused this agent, because the datasource has another. It logs the first refusal.
func (a *Agent) noteConflict(err error) bool {
	refusal, refused := errors.AsType[*api.Error](err)
	if !refused || refusal.Code != api.Conflict {
		return false
	}
	a.lease.Yield(true)
	a.failsafe.Refused()
	if a.contact.Refuse(refusal.Msg) {
		a.log.Error("the keepers refuse this agent, so it leaves the server alone", "reason", refusal.Msg)
	}
	return true
}

// beatOnce sends one heartbeat, and passes the answer on.
func (a *Agent) beatOnce(ctx context.Context, link Link, seq uint64) error {
	if err := connected(link); err != nil {
		return err
	}
	sent := clock.Now() // R10
	a.beating.Store(true)
	answer, err := a.send(ctx, link, seq)
	a.beating.Store(false)
	if err != nil {
		return err
	}
	if !a.takesPart(answer.Grants) {
		answer.Grants = nil
	}
	a.failsafe.Answered(sent, answer) // R18f: before the grants
	a.renewLease(sent, answer)
	a.lease.Yield(false) // after the lease, which may allow the server to stay writable
	a.contact.Record(answer)
	a.rehearsal.Rest(answer.Rest)
	for _, g := range answer.Grants {
		a.waits.Saw(g.HostGroup, g.Stamp)
	}
	if a.clients != nil {
		a.clients.Granted(answer.Grants)
	}
	if slices.ContainsFunc(answer.Grants, clientsWait) {
		time.AfterFunc(heldCheck, a.server.Recheck) // Recheck never blocks, so the timer may outlive Run
	} else {
		a.server.Recheck() // the reconcile loop follows the check
	}
	return nil
}

// clientsWait reports whether a switch holds writes and works on the servers. Its orders go before the check of the server.
func clientsWait(g api.Grant) bool {
	return g.Stamp.Step == api.StepFencing || g.Stamp.Step == api.StepCatchingUp || g.Stamp.Step == api.StepPromoting
}

// renewLease passes a keeper's answer to the lease. sent is the heartbeat's send time.
func (a *Agent) renewLease(sent clock.Instant, answer api.HeartbeatAnswer) {
	now := a.server.Status()
	a.lease.Renew(sent, answer, lease.Holder{Idle: now.Idle, Memory: now.Memory, Identity: now.ServerID(), PID: now.PID, Open: now.State.Reachable && now.State.Open()})
}

func (a *Agent) send(ctx context.Context, link Link, seq uint64) (api.HeartbeatAnswer, error) {
	var answer api.HeartbeatAnswer
	a.awaitClosedLog(ctx)
	beat := a.heartbeat(seq)
	beat.Twin, beat.Tasks.CanRestart = a.contact.Last().Conflict != "", a.handlers[api.RestartDatasource] != nil
	beat.AwaitsTurn, beat.Stopping = a.contact.Stop()
	beat.Tasks.CanRewind = a.handlers[api.RewindRestore] != nil && (beat.Tasks.CanBackup || beat.Archive.Policy == "")
	beat.Tasks.InspectsClones = a.handlers[api.RecipientInspect] != nil
	ctx, cancel := context.WithTimeout(ctx, a.beatTimeout())
	defer cancel()
	if err := rpc.Call(ctx, link.Call, api.AgentHeartbeat, nil, beat, &answer); err != nil {
		return answer, fmt.Errorf("%s: %w", api.AgentHeartbeat, err)
	}
	if answer.Seq != seq {
		return answer, fmt.Errorf("heartbeat %d was answered as %d", seq, answer.Seq)
	}
	a.strangers.Told(beat.Acknowledgers) // R28: the keepers record a stranger before they answer
	a.released.Told(beat.Released)
	return answer, nil
}

// beatTimeout limits a heartbeat to half a lease. A later answer is worth less than a new heartbeat, which another keeper
// may answer.
func (a *Agent) beatTimeout() time.Duration {
	if _, times := a.lease.Term(); times.Lease != 0 {
		return min(a.cfg.CallTimeout, times.Lease/2)
	}
	return a.cfg.CallTimeout
}

var errNotConnected = errors.New("not connected to a keeper that leads")

// connected fails if the link knows that it has no connection. A lease starts when the heartbeat is sent (R10), so
// waiting for a connection would shorten the lease.
func connected(link Link) error {
	if l, knows := link.(interface{ Connected() bool }); knows && !l.Connected() {
		return errNotConnected
	}
	return nil
}
