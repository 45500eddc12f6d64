package agent

import (
	"cmp"
	"time"

	"github.com/zerokeeper/zero/agent/internal/convert"
	"github.com/zerokeeper/zero/agent/internal/health"
	"github.com/zerokeeper/zero/agent/internal/rolestate"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/conf"
	"github.com/zerokeeper/zero/transport/host"
)

// heartbeat builds the report on the agent and its server. The report must show one instant, so it takes the components'
// locks in the lock order, and holds them all until it has read the last component.
func (a *Agent) heartbeat(seq uint64) api.AgentHeartbeatRequest {
	info, rehearsed := host.SystemInfo(), a.rehearsal.Report()
	fenceDue, fencing := a.fences.Due(), a.fences.Fencing()
	a.mu.Lock()
	defer a.mu.Unlock()
	reports, release := a.reports.Hold()
	defer release()
	semiSync, release := a.semiSync.Hold()
	defer release()
	errant, release := a.follower.Hold()
	defer release()
	start, release := a.restarts.Hold()
	defer release()
	now := a.server.Status()
	m, s := now.Memory, now.State
	beat := api.AgentHeartbeatRequest{
		Address: a.db.Address(), Seq: seq, Incarnation: a.incarnation, Version: a.cfg.Version, Listen: a.cfg.Listen, Zone: a.cfg.Zone, SystemInfo: info,
		HostGroup: m.HostGroup, Stamp: m.Stamp, Committed: m.Committed, Primary: m.Primary,
		HighWater: now.HighWater.String(), Reign: m.Reign, Forgot: m.MayLackReceived(),
		HostCrashed: m.Host.Crashed, BootedMS: a.memory.SinceBoot(m).Milliseconds(),
		ServerID: cmp.Or(s.Identity, m.ServerID), ReadOnly: s.ReadOnly, Role: convert.Role(s), Position: s.GTIDBinlogPos, Applied: s.GTIDSlavePos,
		UptimeS: int64(s.Uptime), Started: s.Started, Written: s.Written, Restart: start.Report(now), ServerCrashed: start.AfterCrash(s), LastCrash: start.LastCrash(),
		Findings: now.Findings, Alarm: now.Alarm, Unfit: now.Unfit,
		HungMS: now.Hung.Milliseconds(), StalledMS: now.Stalled.Milliseconds(), DiskHungMS: a.lease.DiskHung().Milliseconds(),
		SemiSync: semiSync.Report(now), Acknowledgers: a.strangers.Report(),
		ReplicationTLS: a.db.OwnTLS(), MySQL: api.MySQLStatus{Unsupported: now.Unsupported},
		Flavor: string(now.Seen.Flavor), ServerVersion: now.Seen.Version, ServerUUID: now.Seen.UUID, GTIDPurged: s.GTIDPurged,
		Rehearsal: rehearsed,
		Tasks:     api.AgentTasks{CanClone: a.cfg.CanClone, CanDonate: a.cfg.CanDonate, CanBackup: a.cfg.CanBackup, CanCompare: a.handlers[api.CompareDatasource] != nil, Reports: reports},
	}
	beat.Tasks.CanRepair = a.handlers[api.RepairDatasource] != nil
	beat.Tasks.CanCompareRecent = a.handlers[api.RecentTablesFetch] != nil
	beat.Tasks.CanDeleteFirst, beat.Tasks.Deleted = a.cfg.CanClone, now.Clone.Deleted
	a.released.Report(&beat)
	beat.Passwords = a.passwords.Report()
	beat.Dead, beat.ClosedLog = a.death(now)
	beat.CatchesUp, beat.Parks = a.catchesUp(s), a.parks(now)
	beat.IgnoresSource = a.ignoring.Why(s) != ""
	beat.KnowsApart, beat.KnowsRewind, beat.KnowsFlavor, beat.History = true, true, true, m.History()
	beat.KnowsFencing, beat.Fencing = a.fences != nil, fencing || fenceDue && s.Reachable && !s.ReadOnly
	beat.KnowsEdition, beat.CheckKeyID = conf.NewestEdition, a.checkKeyID()
	beat.Settings = a.tuner.Report()
	beat.Tasks.Rebuild, beat.Tasks.Unsaved = errant.Rebuild(now)
	if beat.Empty = now.Empty; beat.Empty { // R42
		beat.Tasks.Rebuild, beat.Tasks.Unsaved, beat.Forgot = health.IsEmpty, false, true
	}
	if a.logins != nil {
		beat.NoFollow = a.logins.Unreached()
	}
	if report := a.archive.Load(); report != nil {
		beat.Archive = (*report)()
		if m.IsAbandoned() {
			beat.Archive = api.Archive{Policy: beat.Archive.Policy}
		}
		beat.Tasks.CanBackup = beat.Tasks.CanBackup || underPolicy(beat.Archive)
	}
	if a.disks != nil {
		beat.Disks = a.disks()
	}
	if a.clients != nil {
		beat.Clients = a.clients.View()
	}
	if m.Role == rolestate.RolePrimary {
		beat.ReplicaSet, beat.ReplicaVersion = m.Set(), m.ReplicaVersion
	}
	a.reportSource(&beat, now)
	beat.RoundTripsUS = a.roundTrips()
	beat.Site = a.siteReport(now)
	beat.Locks = a.locks.Report()
	beat.Backlog = a.backlog.Report()
	if s.Reachable {
		beat.MySQL = api.MySQLStatus{Status: 1, Connected: int(s.Connections)}
	}
	return beat
}

// reportSource adds a replica's source and lag. The caller holds mu.
func (a *Agent) reportSource(beat *api.AgentHeartbeatRequest, now health.Status) {
	beat.HeardMS, beat.LagMS = -1, -1
	switch r := now.State.Replication; {
	case !now.State.Reachable:
	case r == nil:
		a.lag = -1 // not a replica
	default:
		beat.Source, beat.Receiving, beat.Received = r.Source(), r.Receiving(), r.GtidIOPos
		beat.HeardMS, beat.DelayS = now.SourceHeardMS, r.SQLDelay
		if r.SecondsBehind >= 0 {
			beat.LagMS = r.SecondsBehind * 1000
			a.lag = beat.LagMS
		}
		if r.StoppedByHand && !a.lagAt.IsZero() { // the server reports no lag, and a failover should prefer another replica
			a.lag = max(a.lag, 0) + time.Since(a.lagAt).Milliseconds()
		}
	}
	a.lagAt = time.Now()
	beat.LastLagMS = a.lag // a server forgets its lag when it loses its source, just when a failover needs the value
}
