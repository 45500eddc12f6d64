package switching

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/display"
	"github.com/zerokeeper/zero/cluster/keeper/internal/fleet"
	"github.com/zerokeeper/zero/cluster/keeper/internal/incident"
	"github.com/zerokeeper/zero/cluster/keeper/internal/replicas"
	"github.com/zerokeeper/zero/fsm"
)

// evidence is what proxies and agents report about a primary.
type evidence struct {
	lease   time.Duration
	probes  int           // consecutive failures needed
	dead    int           // consecutive heartbeats that reported mysqld dead
	silent  time.Duration // time since the agent's last heartbeat
	proxies int           // proxies that are up and heard
	failing int           // of these, proxies with enough failed probes
	hearing []string      // replicas that still receive from the primary
	async   int           // of these, replicas that acknowledge nothing
	deaf    []string      // replicas that report receiving nothing from the primary
	hung    time.Duration // how long the running server has not answered its agent; 0: it answers
	patient time.Duration // hung_after; 0: no limit
	stuck   int           // proxies whose probes have failed for hung_after
	stalled time.Duration // how long no commit has ended, with none waiting for an acknowledgement or lock; 0: commits end
	disk    time.Duration // how long the disk of its agent has hung
	quiet   time.Duration // how long no replica has received anything new; 0: no replica reports
	closed  int           // proxies whose probes find the primary read-only
	unused  bool          // committed but never opened, so no proxy probes the primary yet
	zabbix  string        // the Zabbix proxy that has lost the primary's host since the agent fell silent
	behind  bool          // the restarted primary lacks what replicas have received
	empty   bool          // a newly initialised server runs in the primary's place (R42)
	tieWins bool          // the votes of half the proxies would permit a failover
	shared  bool          // a proxy or replica fell silent together with the primary's agent, and is only just back
	waits   bool          // the primary confirms no commit without a replica, and may outlive its lease (R43)
}

// gone reports whether the primary is gone, with the reason. An overloaded primary is not gone: its agent, its replicas or
// most proxies still reach it.
func (e evidence) gone() (bool, string) {
	gone, why := e.verdict()
	if e.zabbix != "" {
		why += fmt.Sprintf("; Zabbix proxy %s reports its host unavailable", e.zabbix)
	}
	return gone, why
}

func (e evidence) verdict() (bool, string) {
	switch {
	case e.crashed():
		return true, fmt.Sprintf("its agent says that mysqld is dead (%d heartbeats in a row)", e.dead)
	case e.empty:
		return true, "it is empty: its data directory was newly initialised"
	case e.behind:
		return true, "it was restarted, and lacks what its replicas have received"
	case e.dead > 0:
		return false, fmt.Sprintf("its agent says that mysqld is dead, in %d of %d heartbeats so far", e.dead, e.probes)
	case e.silent <= e.lease && e.hangs():
		return true, fmt.Sprintf("its agent says that mysqld runs, and has answered nothing for %v; the probes of %d of %d proxies fail as long, and no replica hears it",
			e.hung.Round(time.Millisecond), e.stuck, e.proxies)
	case e.silent <= e.lease && e.hung > 0:
		return false, fmt.Sprintf("its agent says that mysqld runs, and has answered nothing for %v (hung_after is %v); %d of %d proxies have not reached it for that long, it is heard by %s",
			e.hung.Round(time.Millisecond), e.patient, e.stuck, e.proxies, cmp.Or(strings.Join(e.hearing, ", "), "no replica"))
	case e.silent <= e.lease && e.stalls():
		return true, fmt.Sprintf("its agent says that no commit has ended for %v, and that none waits for an acknowledgement or a lock; no replica has received anything for as long",
			e.stalled.Round(time.Millisecond))
	case e.silent <= e.lease && e.diskHangs():
		return true, fmt.Sprintf("its agent's disk has hung for %v, and no replica has received anything for as long", e.disk.Round(time.Millisecond))
	case e.silent <= e.lease && e.stalled > 0:
		return false, fmt.Sprintf("its agent says that no commit has ended for %v (hung_after is %v); a replica received something %v ago",
			e.stalled.Round(time.Millisecond), e.patient, e.quiet.Round(time.Millisecond))
	case e.silent <= e.lease:
		return false, fmt.Sprintf("its agent was heard %v ago and does not say that mysqld is dead", e.silent.Round(time.Millisecond))
	case e.shared:
		return false, fmt.Sprintf("its agent is silent for %v, but others were cut off with it, and are only just back", e.silent.Round(time.Millisecond))
	case e.abandoned():
		return true, fmt.Sprintf("its agent is silent for %v, and %d of %d proxies find it read-only: only that agent could make it writable",
			e.silent.Round(time.Millisecond), e.closed, e.proxies)
	case e.isolated():
		return true, fmt.Sprintf("its agent is silent for %v, and no replica of the semi-sync set hears it: it runs, but can confirm no commit", e.silent.Round(time.Millisecond))
	case len(e.hearing) > 0:
		return false, fmt.Sprintf("its agent is silent for %v, but it is heard by %s", e.silent.Round(time.Millisecond), strings.Join(e.hearing, ", "))
	case e.unused:
		return true, fmt.Sprintf("it was to be promoted, its agent is silent for %v, and no replica hears it", e.silent.Round(time.Millisecond))
	case e.failing*2 <= e.proxies && !e.tieBroken() || e.proxies == 0:
		return false, fmt.Sprintf("its agent is silent for %v, but the probes of only %d of %d proxies fail",
			e.silent.Round(time.Millisecond), e.failing, e.proxies)
	}
	return true, fmt.Sprintf("its agent is silent for %v, the probes of %d of %d proxies fail, and no replica hears it",
		e.silent.Round(time.Millisecond), e.failing, e.proxies)
}

// tieBroken reports whether Zabbix and a replica side with the half of the proxies that lost the primary.
// Zabbix has no vote. A failover that must lose the vote is not started, because its backoff would delay the next one.
func (e evidence) tieBroken() bool {
	return e.zabbix != "" && len(e.deaf) > 0 && e.failing*2 == e.proxies && e.tieWins
}

// zabbixFresh is how long a report counts. A Zabbix proxy reports only changes, and may have died since.
const zabbixFresh = 2 * time.Minute

// lostByZabbix names a Zabbix proxy that reported one of the hosts unavailable during the agent's silence, or returns "".
// An earlier report shows only that the Zabbix agent is down.
func lostByZabbix(hosts []*fsm.MonitorHost, now time.Time, silent time.Duration) (proxy string) {
	for _, h := range hosts {
		switch age := now.Sub(display.Time(h.Availability.Since)); {
		case h.Availability.State == fsm.Available:
			return ""
		case h.Availability.State == fsm.Unavailable && age >= 0 && age <= min(silent, zabbixFresh):
			proxy = h.Proxy
		}
	}
	return proxy
}

// hangs reports whether a running primary has answered neither its agent nor most proxies for hung_after, and no replica
// hears it. An overloaded primary still answers sometimes, and is left alone. The failover kills a hung primary before
// replacing it.
func (e evidence) hangs() bool {
	return e.patient > 0 && e.hung >= e.patient && len(e.hearing) == 0 && e.proxies > 0 && e.stuck*2 > e.proxies
}

// stalls reports whether the primary answers but completes no writes. For hung_after, its agent saw no progress on any
// commit and no replica received anything. An overloaded primary still makes progress.
func (e evidence) stalls() bool {
	return e.patient > 0 && e.stalled >= e.patient && e.quiet >= e.patient
}

// diskHangs is stalls for a host whose disk keeps writes from even reaching their commit.
func (e evidence) diskHangs() bool {
	return min(e.disk, e.quiet) >= cmp.Or(e.patient, isolatedAfter)
}

// abandoned reports whether a running primary stays read-only because its agent has been gone for hung_after. After a
// clean stop of its agent a primary stays writable, and is left alone.
func (e evidence) abandoned() bool {
	return e.patient > 0 && e.silent >= max(e.patient, e.lease) && e.closed*2 > e.proxies
}

// isolated reports whether a primary that answers most proxies, or an asynchronous replica, has lost the keepers and its semi-sync
// set for hung_after. Its read_only=1 stays pending behind the commits that wait (R43), so no probe shows that it takes no write.
func (e evidence) isolated() bool {
	unheard := len(e.hearing) == e.async && len(e.deaf) > 0
	answers := e.async > 0 || e.proxies > 0 && e.failing*2 <= e.proxies
	return e.waits && unheard && answers && e.silent >= max(cmp.Or(e.patient, isolatedAfter), e.lease)
}

// isolatedAfter stands in for a hung_after that is off.
const isolatedAfter = 10 * time.Second

// sharedGap reports whether a witness fell silent with the primary's agent, and came back less than a lease ago. Its reports
// then describe the gap, and that agent is probably about to return too.
func (e evidence) sharedGap(witness fleet.Contact) bool {
	return time.Since(witness.Gap.To) < e.lease && (time.Since(witness.Gap.From)-e.silent).Abs() < e.lease
}

// evidenceOf gathers the evidence on a group's primary from heartbeats.
func (v Survey) evidenceOf(state *fsm.State, g *fsm.HostGroup) evidence {
	primary := g.Primary()
	e := evidence{lease: v.Times.Lease, probes: g.Settings.Probes, unused: g.Step == fsm.StepPromoting, patient: time.Duration(g.Settings.HungAfter)}
	e.behind = v.Replicas.Shortfall(g) != ""
	e.waits = g.Settings.Policy == fsm.PolicyLossless && replicas.Degradation(g) == ""
	agent := v.Presence.Agent(primary)
	e.dead, e.silent, e.empty = agent.DeadBeats, agent.Age, agent.Empty
	if e.silent > e.lease {
		e.zabbix = lostByZabbix(state.MonitorHostsAt(primary), v.Env.Now(), e.silent)
		e.tieWins = !g.Settings.NeedVote || g.Settings.VoteRatio < 50
	}
	if agent.HungMS > 0 { // the report holds until the next one is due
		e.hung = time.Duration(agent.HungMS)*time.Millisecond + min(agent.Age, v.Times.HeartbeatInterval)
	}
	e.disk = time.Duration(agent.DiskHungMS) * time.Millisecond
	e.stalled = time.Duration(max(0, agent.StalledMS)) * time.Millisecond
	for _, p := range state.Proxies(g.Cluster) {
		beat := v.Presence.Proxy(p)
		if p.Status != fsm.StatusUp || !beat.Fresh() || p.IsInstance() {
			continue
		}
		e.proxies++
		e.shared = e.shared || e.sharedGap(beat.Contact)
		if probe := beat.Probes[g.Name]; probe.Address == primary && probe.ReadOnly {
			e.closed++
		}
		if probe, ok := beat.Probes[g.Name]; ok && probe.Address == primary && probe.Failures >= max(g.Settings.Probes, 1) {
			e.failing++
			if probe.LastSuccessMS < 0 || time.Duration(probe.LastSuccessMS)*time.Millisecond+beat.Age >= e.patient {
				e.stuck++
			}
		}
	}
	for _, address := range g.Datasources {
		beat := v.Presence.Agent(address)
		if address == primary || !beat.Fresh() || beat.Source != primary {
			continue
		}
		e.shared = e.shared || e.sharedGap(beat.Contact)
		if e.quiet == 0 || beat.Unmoved < e.quiet {
			e.quiet = beat.Unmoved
		}
		// An idle connection proves nothing: TCP does not notice a vanished host.
		if beat.Receiving && (beat.HeardMS < 0 || time.Duration(beat.HeardMS)*time.Millisecond+beat.Age <= v.Times.Lease) {
			e.hearing = append(e.hearing, address)
			if g.Replica(address) == "" && !beat.SemiSync.Replica {
				e.async++
			}
		} else {
			e.deaf = append(e.deaf, address)
		}
	}
	// Probes cannot tell whether a standby's primary follows its source. It does while its replicas receive something new.
	follows := g.Site.Role == fsm.SiteStandby && (e.silent <= e.lease || e.quiet < max(e.patient, e.lease) || v.leftUnfenced(state, g))
	if follows || g.Site.Role == fsm.SiteFrozen {
		e.closed = 0
	}
	return e
}

// leftUnfenced reports whether the primary's agent is away after a clean stop, which fences only a primary that waits for no replica.
func (v Survey) leftUnfenced(state *fsm.State, g *fsm.HostGroup) bool {
	return !g.Degraded.On() && slices.ContainsFunc(state.Absences(), func(a fsm.Absence) bool {
		away := a.Back == 0 && v.Env.Now().UnixNano() < a.Deadline
		return away && incident.Work(a.Work) == incident.AgentStop && a.Subject == g.Primary()
	})
}

// Diagnosis is the verdict on a group's primary.
type Diagnosis struct {
	Gone     bool
	Why      string
	ReadOnly bool  // and not open in its role: according to its agent, or to the probes of most proxies
	Awaited  error // why no automatic failover begins if it is gone (R36)
}

// Diagnose judges a group's primary as the detector does.
func (v Survey) Diagnose(state *fsm.State, g *fsm.HostGroup) Diagnosis {
	e, beat := v.evidenceOf(state, g), v.Presence.Agent(g.Primary())
	gone, why := e.gone()
	return Diagnosis{Awaited: v.AwaitsPrimary(g), Gone: gone, Why: why, ReadOnly: beat.ReadOnly && !beat.Open(g) && !beat.Silent || e.closed*2 > e.proxies}
}
