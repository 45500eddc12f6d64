package switching

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/display"
	"github.com/zerokeeper/zero/cluster/keeper/internal/eligibility"
	"github.com/zerokeeper/zero/cluster/keeper/internal/position"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

const (
	// coldStartWait is how long automatic failover waits for the primary after all of a group's hosts have restarted.
	coldStartWait = time.Minute
	// silentHostWait replaces it while the primary's host is silent, after a power cut or under policy available.
	silentHostWait = 10 * time.Second
)

// unsynced lists the recorded replicas that may have lost acknowledged writes when their hosts went down (R36).
func (v Survey) unsynced(g *fsm.HostGroup) []string {
	return slices.DeleteFunc(g.ReplicaSet(), func(address string) bool {
		beat := v.Presence.Agent(address)
		return address == g.Primary() || !beat.HostCrashed || !beat.Forgot
	})
}

// AwaitsPrimary says why no automatic failover begins although the primary is gone, or returns nil (R36). No switch is
// opened meanwhile, because the primary's agent would hold back the start of its server for it.
func (v Survey) AwaitsPrimary(g *fsm.HostGroup) error {
	primary := g.Primary()
	if v.Replicas.Shortfall(g) != "" || v.Presence.Agent(primary).Empty {
		return nil // the primary is back, and cannot open
	}
	if g.Degraded.Alone { // R44
		return api.Errorf(api.MayLoseWrites, "%s has written in asynchronous fallback since %s, and no replica has caught up", primary, display.Time(g.Degraded.Since).Format(time.RFC3339))
	}
	if unsynced := v.unsynced(g); len(unsynced) > 0 && g.Settings.Policy != fsm.PolicyAvailable {
		return api.Errorf(api.MayLoseWrites, "%s went down uncleanly without sync_relay_log=1, so the last acknowledged writes may be only on %s: "+
			"about those of the last 0.1 s, if the agents ran and the disks kept up",
			strings.Join(unsynced, " and "), primary)
	}
	if why := v.everyCandidateLacks(g); why != "" && g.Settings.Policy != fsm.PolicyAvailable {
		return api.Errorf(api.MayLoseWrites, "%s", why)
	}
	if left := v.coldStartLeft(g); left > 0 {
		return api.Errorf(api.PrimaryAlive, "the group's hosts have restarted, and %s has another %v to start before a failover", primary, left.Round(time.Second))
	}
	if left := v.cleanRestartLeft(primary); left > 0 && v.onlyDriftedCandidates(g) {
		return api.Errorf(api.PrimaryAlive, "every candidate has drifted, so %s has another %v to start after its clean stop", primary, left.Round(time.Second))
	}
	return nil
}

// cleanRestartLeft is positive while a server that was stopped cleanly, alone or with its host, is likely to return.
func (v Survey) cleanRestartLeft(address string) time.Duration {
	switch beat := v.Presence.Agent(address); {
	case beat.BootedMS > 0 && !beat.HostCrashed:
		return coldStartWait - time.Duration(beat.BootedMS)*time.Millisecond - beat.Age
	case beat.Stopping != "" && beat.Dead:
		return coldStartWait - time.Since(beat.Died)
	case beat.Stopping != "" && beat.Silent:
		return coldStartWait - beat.Age
	}
	return 0
}

// onlyDriftedCandidates reports whether a failover would have to give the clients rows that are known to be wrong.
func (v Survey) onlyDriftedCandidates(g *fsm.HostGroup) bool {
	candidates := v.eligibleContenders(g)
	return len(candidates) > 0 && !slices.ContainsFunc(candidates, func(c contender) bool {
		return !c.verdict.Has(eligibility.Drifted) && !c.verdict.Has(eligibility.LacksRows)
	})
}

// coldStartLeft is positive while every host that answers has restarted, and the primary still has time to start. One
// host that kept running shows an ordinary failure, which waits for nothing.
func (v Survey) coldStartLeft(g *fsm.HostGroup) time.Duration {
	primary := g.Primary()
	hurried := g.Settings.Policy == fsm.PolicyAvailable
	var ages []time.Duration
	for _, address := range append(g.ReplicaSet(), primary) {
		switch beat := v.Presence.Agent(address); {
		case !beat.Fresh():
		case beat.BootedMS <= 0:
			return 0
		default:
			ages, hurried = append(ages, time.Duration(beat.BootedMS)*time.Millisecond), hurried || beat.HostCrashed
		}
	}
	switch {
	case len(ages) == 0:
		return 0
	case hurried && !v.Presence.Agent(primary).Fresh():
		return silentHostWait - slices.Min(ages)
	}
	return coldStartWait - slices.Max(ages) // the oldest, so that a host in a boot loop does not prolong the wait
}

// excuseCrashed lets a failover use crashed replicas once the primary is back with less than one of them has. No server
// has more then, so waiting brings no write back (R36). It returns what may be lost.
func (v Survey) excuseCrashed(g *fsm.HostGroup, list []contender) (lost string) {
	if g == nil || v.Replicas.Shortfall(g) == "" {
		return ""
	}
	primary := v.Presence.Agent(g.Primary())
	has := position.OfPrimary(primary.Position, primary.Applied)
	covers := func(c contender) bool { return c.stopped && position.Required(c.received).Covers(has) }
	if has.Empty() || primary.Restart == nil || primary.Restart.SyncBinlog || !slices.ContainsFunc(list, covers) {
		return "" // a power cut takes nothing from a synced binary log, so the primary's current files are elsewhere
	}
	for i, c := range list {
		if c.hostCrashed && c.forgot {
			list[i].forgot = false
			lost = fmt.Sprintf("the last writes before the power cut, which neither %s nor a replica had synced", primary.Address)
		}
	}
	return lost
}
