package switching

import (
	"cmp"
	"slices"
	"time"

	"github.com/zerokeeper/zero/fsm"
)

// Outage describes a primary that takes no writes. It is for operators, and decides nothing.
type Outage struct {
	Why    string
	Length time.Duration
	Dated  bool // a proxy saw the start; otherwise the outage may be longer than this leader knows
	Runs   bool // mysqld runs, but hangs or stays read-only
}

// Outage reports whether a group's primary is down. Unlike the detector it needs no proxy, if the replicas have lost the primary too.
func (v Survey) Outage(state *fsm.State, g *fsm.HostGroup) (_ Outage, down bool) {
	primary, e := g.Primary(), v.evidenceOf(state, g)
	e.behind = false // such a primary is held back on purpose, which has its own finding
	down, why := e.gone()
	silent := e.silent > e.lease
	if !down && silent && e.proxies == 0 && len(e.hearing) == 0 && len(e.deaf) > 0 {
		down, why = true, "its agent is silent, and no replica hears it"
	}
	if !down {
		return Outage{}, false
	}
	o := Outage{Why: why, Length: max(e.hung, e.silent+max(e.stalled, e.disk)), Runs: !e.crashed() && (!silent || e.abandoned())}
	if died := v.Presence.Agent(primary).Died; !died.IsZero() {
		o.Length = time.Since(died)
	}
	var unreached []time.Duration // the proxies remember this across an election
	for _, p := range state.Proxies(g.Cluster) {
		beat := v.Presence.Proxy(p)
		if probe := beat.Probes[g.Name]; beat.Fresh() && probe.Address == primary && probe.Failures > 0 && probe.LastSuccessMS >= 0 {
			unreached = append(unreached, time.Duration(probe.LastSuccessMS)*time.Millisecond+beat.Age)
		}
	}
	if o.Dated = len(unreached) > 0; o.Dated {
		o.Length = slices.Min(unreached)
	}
	return o, true
}

// OperatorObstacles says what would refuse an operator's failover of a primary that is down. An empty policy is the group's.
func (v Survey) OperatorObstacles(state *fsm.State, g *fsm.HostGroup, policy string) []string {
	manual := *g
	manual.Settings.NeedVote, manual.Settings.Policy = false, cmp.Or(policy, g.Settings.Policy)
	list := v.Obstacles(state, &manual)
	if manual.Settings.Policy == fsm.PolicyAvailable {
		return list
	}
	if mark := v.Replicas.Stranger(state, g); mark.Marked() && mark.Until == "" {
		list = append(list, mark.Hosts+" acknowledged writes, and is not a semi-sync replica")
	}
	if len(list) == 0 {
		if _, err := foresee(v.contenders(g, false), v.Replicas.Marks(g), fsm.PolicyLossless); err != nil {
			list = append(list, err.Error())
		} else if loss := v.foreseeConfirmed(g, nil); loss != "" && v.replicasSettled(g) {
			list = append(list, loss)
		}
	}
	return list
}
