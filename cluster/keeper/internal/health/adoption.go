package health

import (
	"slices"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/incident"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

// adoptionPatience is how long an unfinished adoption alerts nobody.
const adoptionPatience = 14 * 24 * time.Hour

// adoption is a host group that `zeroctl setup` has adopted, and not yet armed.
type adoption struct {
	group, primary string
	since          time.Time
	lone           bool     // no replica has joined
	unguarded      bool     // the primary has no agent
	onlyGroup      bool     // of the fleet
	empty          []string // the servers that await their clones
}

// adoptionMark returns nil unless the group is being adopted.
func adoptionMark(state *fsm.State, g *fsm.HostGroup) *fsm.Secret {
	if g.Settings.AutoFailover {
		return nil
	}
	return fsm.SecretNamed(state, g.Name+api.AdoptionSecretSuffix)
}

// adoptions returns the groups that are being adopted. The finding of each takes the place of those that every adoption has.
func (r *Reporter) adoptions(state *fsm.State) (list []adoption) {
	for _, g := range state.Groups() {
		mark := adoptionMark(state, g)
		if mark == nil {
			continue
		}
		primary := g.Primary()
		a := adoption{
			group: g.Name, primary: primary, since: time.Unix(0, mark.Created),
			lone: len(g.Datasources) == 1, unguarded: state.Agent(primary) == nil, onlyGroup: len(state.Groups()) == 1,
		}
		for _, address := range g.Datasources {
			if r.awaitsClone(g, address) {
				a.empty = append(a.empty, address)
			}
		}
		list = append(list, a)
	}
	return list
}

func (r *Reporter) awaitsClone(g *fsm.HostGroup, address string) bool {
	return address != g.Primary() && r.Presence.Agent(address).Source == "" && g.Replica(address) == ""
}

func (a adoption) situation(f api.Finding) incident.Situation {
	s := incident.AdoptedFleet.If(a.onlyGroup && a.unguarded)
	if f.Group == a.group {
		s |= incident.Adopted | incident.AdoptedPrimary.If(f.Subject == a.primary) | incident.AdoptedEmpty.If(slices.Contains(a.empty, f.Subject))
	}
	return s
}

func (a adoption) finding(now time.Time) api.Finding {
	f := finding.AdoptionUnfinished.About(a.group, "host group %s is being adopted, and does not fail over yet", a.group)
	f.Group = a.group
	if a.lone {
		f = f.Advise("Next, run `zeroctl join` on the other hosts. `zeroctl invite` prints the line.")
	} else if a.unguarded {
		f = f.Advise("Once all hosts have joined, point the applications at the proxies. Then run `zeroctl setup --arm` on the host of %s.", a.primary)
	}
	if deadline := a.since.Add(adoptionPatience); now.Before(deadline) {
		f = finding.Announced(f, deadline)
		f.Incident = "adoption/" + a.group
	}
	return f
}
