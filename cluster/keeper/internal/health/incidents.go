package health

import (
	"cmp"
	"slices"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/incident"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

const (
	// switchPatience is the deadline of a switchover.
	switchPatience = 2 * time.Minute
	// longestPause is how long a switch may hold writes before they count as stopped.
	longestPause = 5 * time.Second
)

// fold gives the findings their incidents. The absences must have been read before the checks ran, or a server that has
// returned meanwhile would seem to have crashed.
func (r *Reporter) fold(state *fsm.State, absences []fsm.Absence, list []api.Finding) []api.Finding {
	fl := incident.Fleet{
		Now: r.Env.Now(), Hosts: incident.Hosts(state), Absences: absences, Keepers: map[string]string{}, Groups: map[string]incident.Group{},
		Unheard: map[string]bool{}, Stuck: map[string]bool{},
	}
	for _, m := range state.Members() {
		fl.Keepers[m.Name] = m.Address
	}
	for _, a := range state.Agents() {
		beat := r.Presence.Agent(a.Address)
		fl.Unheard[a.Address], fl.Stuck[a.Address] = a.Status == fsm.StatusUp && !beat.FellSilent(), beat.Receiving && beat.LagMS < 0
	}
	for _, p := range state.Proxies("") {
		fl.Unheard[p.ID] = p.Status == fsm.StatusUp
	}
	for _, g := range state.Groups() {
		fl.Groups[g.Name] = r.groupFacts(state, g, absences)
	}
	for _, a := range r.briefWork(state) {
		fl.Absences = append(fl.Absences, fl.Dated(a, list))
	}
	r.away.mu.Lock()
	defer r.away.mu.Unlock()
	if r.away.ledger == nil {
		return incident.Fold(list, fl)
	}
	return r.away.ledger.Fold(list, fl)
}

func (r *Reporter) groupFacts(state *fsm.State, g *fsm.HostGroup, absences []fsm.Absence) incident.Group {
	facts := incident.Group{Servers: g.Datasources, Primary: g.Primary(), Announces: announces(g)}
	facts.WritesElsewhere, facts.Apart = !g.Site.Writes(), apartSituations(state, g)
	for _, p := range state.Proxies(g.Cluster) {
		facts.Proxies = append(facts.Proxies, p.ID)
	}
	if s := state.Switch(g.Pending.Switch); s != nil {
		facts.Failed = s.FromAddress
	}
	if s := r.recentSwitch(state, g); s != nil {
		facts.Leaving = s.FromAddress
	}
	down := func(address string) bool {
		beat := r.Presence.Agent(address)
		return !beat.Answers() && (beat.Fresh() && beat.Dead || isAway(absences, incident.ServerStop, address) && (beat.Heard || beat.Silent))
	}
	mayAcknowledge := func(address string) bool { return address != facts.Primary && !down(address) }
	waits := len(g.Recorded) > 0 && !g.MayDegrade() && !slices.ContainsFunc(g.ReplicaSet(), mayAcknowledge)
	facts.Unwritable = r.leading() && (waits || down(facts.Primary))
	return facts
}

func isAway(absences []fsm.Absence, work incident.Work, subject string) bool {
	return slices.ContainsFunc(absences, func(a fsm.Absence) bool {
		return incident.Work(a.Work) == work && a.Subject == subject && a.Back == 0
	})
}

// recentSwitch returns the switch that is open or has just ended, or nil.
func (r *Reporter) recentSwitch(state *fsm.State, g *fsm.HostGroup) *fsm.Switch {
	s := state.Switch(cmp.Or(g.OpenSwitch, g.LastSwitch))
	if s == nil || len(s.Steps) == 0 || g.OpenSwitch == "" && r.Env.Now().UnixNano()-s.Steps[len(s.Steps)-1].Time > int64(settling) {
		return nil
	}
	return s
}

// holdsTooLong reports whether an open switch has held writes for longer than longestPause.
func holdsTooLong(s *fsm.Switch, now time.Time) bool {
	return s != nil && s.State != fsm.StateRepointing && slices.ContainsFunc(s.Steps, func(step fsm.Step) bool {
		return step.State == fsm.StateStopping && now.UnixNano()-step.Time > int64(longestPause)
	})
}

// briefWork lists the switchovers, the reloads and a new term. Any leader sees them, so the ledger does not record them.
func (r *Reporter) briefWork(state *fsm.State) (list []fsm.Absence) {
	if !slices.ContainsFunc(state.Groups(), announces) {
		return nil
	}
	work := func(w incident.Work, subject string, since int64, length time.Duration) fsm.Absence {
		return fsm.Absence{Work: uint16(w), Subject: subject, Since: since, Deadline: since + int64(length)}
	}
	for _, g := range state.Groups() {
		if s := r.recentSwitch(state, g); s != nil && (s.Kind == fsm.KindPlanned || s.ChangesRole()) && announces(g) {
			a := work(incident.Switchover, s.FromAddress, s.Steps[0].Time, switchPatience)
			if g.OpenSwitch == "" {
				a.Back = s.Steps[len(s.Steps)-1].Time
			}
			list = append(list, a)
		}
	}
	for _, p := range state.Proxies("") {
		if p.IsInstance() {
			list = append(list, work(incident.Reload, p.Name(), p.Since, settling))
		}
	}
	if age := r.Presence.Age(); age < 2*r.Times.Lease {
		list = append(list, work(incident.Election, finding.Cluster, r.Env.Now().Add(-age).UnixNano(), 2*r.Times.Lease))
	}
	return list
}
