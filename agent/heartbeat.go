package agent

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/zerokeeper/zero/agent/internal/lease"
	"github.com/zerokeeper/zero/agent/internal/memory"
	"github.com/zerokeeper/zero/agent/internal/replication"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/host"
	clock "github.com/zerokeeper/zero/transport/lease"
	"github.com/zerokeeper/zero/transport/rpc"
)

const (
	// defaultBeat is the heartbeat interval until a keeper sets one between minBeat and maxBeat.
	defaultBeat = 400 * time.Millisecond
	minBeat     = 50 * time.Millisecond
	maxBeat     = 10 * time.Second
	// firstRetry is the pause after a failed heartbeat, and doubles up to lastRetry. Both are short: elections end soon,
	// and the lease is running out.
	firstRetry = 20 * time.Millisecond
	lastRetry  = 80 * time.Millisecond
	// silence is how long keepers may be silent before the agent logs it. An election or a start takes less.
	silence = time.Second
)

// Run watches the server, sends heartbeats, applies grants and enforces the lease until ctx ends. The loops are
// independent, so a hung server delays neither heartbeats nor its own kill. Call Run once.
func (a *Agent) Run(ctx context.Context, link Link) {
	a.mu.Lock()
	a.link = link
	a.mu.Unlock()
	var all sync.WaitGroup
	all.Go(func() { a.fencer.Run(ctx) })
	all.Go(func() { a.server.WatchProcess(ctx) })
	all.Go(func() { a.server.Watch(ctx) })
	all.Go(func() { a.enforce(ctx) })
	all.Go(func() { a.failsafe.Run(ctx) })
	all.Go(func() { a.lease.KeepGuard(ctx) })
	all.Go(func() { a.memory.KeepHighWater(ctx, a.log) })
	if db, able := a.db.(replication.SessionDatabase); able {
		all.Go(func() { a.strangers.Watch(ctx, a.replication, db) })
	}
	if a.clients != nil {
		all.Go(func() { a.clients.Run(ctx) })
	}
	if a.logins != nil {
		all.Go(func() { a.logins.Run(ctx) })
	}
	a.beat(ctx, link)
	all.Wait()
	a.ahead.Wait()
	a.semiSync.Wait()
	a.lease.DismissGuard(a.memory.Get(), a.server.State().SemiSync)
}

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
	retry, told, heard := firstRetry, false, time.Now()
	for seq := uint64(1); ctx.Err() == nil; seq++ {
		err := a.beatOnce(ctx, link, seq)
		pause := a.contact.Interval()
		switch {
		case ctx.Err() != nil:
			return
		case err != nil:
			pause, retry = min(retry, pause), min(2*retry, lastRetry)
			if !told && time.Since(heard) >= silence {
				told = true
				a.log.Warn("no keeper answers; keeping the last known state", "error", err)
			}
		default:
			if a.Switching() {
				a.loans.recall(ErrSwitch)
			}
			if told {
				a.log.Info("keepers answer again", "after", time.Since(heard).Round(time.Millisecond))
			}
			retry, told, heard = firstRetry, false, time.Now()
		}
		select {
		case <-ctx.Done():
		case <-a.contact.hurry:
		case <-time.After(pause):
		}
	}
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
	if a.server.Status().Unsupported {
		answer.Grants = nil
	}
	a.failsafe.Answered(sent, answer) // R18f: before the grants
	a.renewLease(sent, answer)
	a.contact.record(answer)
	if a.clients != nil {
		a.clients.Granted(answer.Grants)
	}
	a.server.Recheck() // the level follows the check
	return nil
}

// renewLease passes a keeper's answer to the lease. sent is the heartbeat's send time.
func (a *Agent) renewLease(sent clock.Instant, answer api.HeartbeatAnswer) {
	now := a.server.Status()
	a.lease.Renew(sent, answer, lease.Holder{Memory: now.Memory, Identity: now.ServerID(), PID: now.PID})
}

func (a *Agent) send(ctx context.Context, link Link, seq uint64) (api.HeartbeatAnswer, error) {
	var answer api.HeartbeatAnswer
	beat := a.heartbeat(seq)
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

// heartbeat builds the report on the agent and its server.
func (a *Agent) heartbeat(seq uint64) api.AgentHeartbeatRequest {
	info := host.SystemInfo()
	a.mu.Lock()
	defer a.mu.Unlock()
	semiSync, release := a.semiSync.Hold()
	defer release()
	errant, release := a.follower.Hold()
	defer release()
	start, release := a.restarts.Hold()
	defer release()
	now := a.server.Status()
	m, s := now.Memory, now.State
	beat := api.AgentHeartbeatRequest{
		Address: a.db.Address(), SystemInfo: info, Seq: seq, Incarnation: a.incarnation, Version: a.cfg.Version, Listen: a.cfg.Listen,
		ServerID: s.Identity, ReadOnly: s.ReadOnly, Role: roleOf(s), Stamp: m.Stamp, HostGroup: m.HostGroup, Alarm: now.Alarm, Unfit: now.Unfit,
		Dead: now.Dead, HeardMS: -1, LagMS: -1, Zone: a.cfg.Zone, Applied: s.GTIDSlavePos,
		HungMS:    now.Hung.Milliseconds(),
		StalledMS: now.Stalled.Milliseconds(),
		Committed: m.Committed, Primary: m.Primary,
		SemiSync: semiSync.Report(now), Position: s.GTIDBinlogPos,
		HighWater: now.HighWater.String(), Reign: m.Reign, Forgot: m.Forgot, UptimeS: int64(s.Uptime),
		Tasks:   api.AgentTasks{CanClone: a.cfg.CanClone, CanDonate: a.cfg.CanDonate, CanBackup: a.cfg.CanBackup, Reports: a.reports},
		Started: s.Started, Restart: start.Report(now), Acknowledgers: a.strangers.Report(), Released: a.released.Report(),
		ReplicationTLS: a.ownTLS(), MySQL: api.MySQLStatus{Unsupported: now.Unsupported},
	}
	beat.Tasks.Rebuild, beat.Tasks.Unsaved = errant.Rebuild(now)
	if a.logins != nil {
		beat.NoFollow = a.logins.Unreached()
	}
	if a.clients != nil {
		beat.Clients = a.clients.View()
	}
	if m.Role == memory.RolePrimary {
		beat.ReplicaSet, beat.ReplicaVersion = m.Set(), m.ReplicaVersion
	}
	if beat.ServerID == "" {
		beat.ServerID = m.ServerID
	}
	if r := s.Replication; r != nil && s.Reachable {
		beat.Source, beat.Receiving, beat.Received = r.Source(), r.IORunning == "Yes", r.GtidIOPos
		beat.HeardMS, beat.DelayS = now.SourceHeardMS, r.SQLDelay
		if r.SecondsBehind >= 0 {
			beat.LagMS = r.SecondsBehind * 1000
			a.lag = beat.LagMS
		}
	}
	// A server forgets its lag when it loses its source, just when a failover needs the value.
	if s.Reachable && s.Replication == nil {
		a.lag = -1 // not a replica
	}
	beat.LastLagMS = a.lag
	if s.Reachable {
		beat.MySQL = api.MySQLStatus{Status: 1, Connected: int(s.Connections)}
	}
	return beat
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
