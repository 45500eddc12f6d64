package sites

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/position"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/site"
)

// switchTime is how long a main site counts as writable during a switch of its own.
const switchTime = 30 * time.Second

// report is what one site tells the other in each call and each answer.
type report struct {
	news
	Time      int64  `json:"time"`
	Cluster   string `json:"cluster"` // the keepers' id; addresses may be equal at both sites
	Flavor    string `json:"flavor,omitempty"`
	Turn      string `json:"turn,omitempty"`
	TurnState string `json:"turnState,omitempty"`
	Reason    string `json:"reason,omitempty"` // of the move

	Keepers   []string `json:"keepers"`
	Proxies   []string `json:"proxies"`
	Indirect  bool     `json:"indirect,omitempty"` // an operator gave these, so the agents may be out of reach
	CA        *string  `json:"ca"`                 // see certificates
	ServerIDs []string `json:"serverIds"`          // and MySQL's UUIDs
	Silence   string   `json:"silence,omitempty"`  // why its calls to this site fail

	Writable bool     `json:"writable,omitempty"`
	Position string   `json:"position,omitempty"`
	Events   []string `json:"events"`         // that are enabled on its primary; nil: unknown
	Idle     []string `json:"idle,omitempty"` // those of Events that do not run, because the scheduler is off
	Standby  progress `json:"standby,omitzero"`
}

// news is the part of a report whose change ends a held call.
type news struct {
	site.State
	Move    uint64  `json:"move,omitempty"` // that Asks stands for
	Refusal refusal `json:"refusal,omitzero"`
}

// refusal says why a main site was not demoted for a move.
type refusal struct {
	Move uint64 `json:"move"`
	Why  string `json:"why"`
}

func (s *Sites) news(g *fsm.HostGroup) news {
	n := news{State: site.State{Role: cmp.Or(g.Site.Role, fsm.SiteMain), Epoch: g.Site.Epoch}, Refusal: s.recall(g.Name).refusal}
	if g.IsFrozen() { // R25: restored keepers do not know what has happened since
		return n
	}
	n.Yielded = g.Site.Yielded && s.demotionStored(g)
	if move := g.Site.Move; g.Site.Moves() && move.Asks && s.now() < move.Until {
		n.Asks, n.Move = true, move.ID
	}
	return n
}

// demotionStored reports whether an agent has the group's role on disk, and would tell keepers that are restored from an older
// snapshot (R25). Until then the other site must not open, because those keepers would open this one too (R48).
func (s *Sites) demotionStored(g *fsm.HostGroup) bool {
	open := s.Env.Store.State().Switch(g.OpenSwitch)
	if open == nil || open.Kind == fsm.KindDemote && open.State != fsm.StatePromoting && open.Committed() { // the primary's agent has confirmed it
		return true
	}
	return slices.ContainsFunc(g.Datasources, func(address string) bool {
		stored := s.Presence.Agent(address).Site
		return stored != nil && stored.Role == fsm.SiteStandby && stored.Epoch >= g.Site.Epoch
	})
}

func (s *Sites) report(state *fsm.State, g *fsm.HostGroup) report {
	r := report{
		news: s.news(g), Time: s.now(), Cluster: state.ClusterID(), Flavor: g.Flavor,
		Turn: g.Site.Turn.GTIDPos, TurnState: g.Site.Turn.GTIDState, Reason: g.Site.Move.Reason,
		Indirect: g.Site.Reached != fsm.SiteAddresses{}, ServerIDs: serverIDs(state, g), Silence: s.recall(g.Name).silence,
	}
	r.Keepers, r.Proxies = addresses(state, g, g.Site.Reached)
	r.CA = s.certificates(state, g)
	beat := s.primary(g)
	if beat.Answers() && !g.AwaitsCopy() {
		r.Position = position.OfPrimary(beat.Position, beat.Applied).String()
	}
	if !g.Site.Writes() {
		r.Standby = s.progress(g)
		return r
	}
	open := state.Switch(g.OpenSwitch)
	switches := open != nil && s.now()-open.Steps[0].Time < int64(switchTime)
	writes, unknown := beat.Answers() && !beat.ReadOnly, !beat.Heard && !beat.Silent
	r.Writable = writes || unknown || switches
	if beat.Answers() && beat.Clients != nil {
		r.Events, r.Idle = s.ownEvents(g, beat.Clients)
	}
	return r
}

// addresses returns where the other site reaches this one. A lost proxy stays listed, so that a restart changes nothing there.
func addresses(state *fsm.State, g *fsm.HostGroup, given fsm.SiteAddresses) (keepers, proxies []string) {
	keepers, proxies = listed(given.Keepers), listed(given.Proxies)
	if given.Keepers == "" {
		for _, m := range state.Members() {
			keepers = append(keepers, m.Address)
		}
	}
	if given.Proxies == "" {
		for _, p := range state.Proxies(g.Cluster) {
			proxies = append(proxies, p.Address)
		}
	}
	return sorted(keepers), sorted(proxies)
}

// certificates returns the proxies' certificates with their CAs, which the other site pins. It is empty if a proxy does not know
// its CA, and nil while they are unknown.
func (s *Sites) certificates(state *fsm.State, g *fsm.HostGroup) *string {
	var all []string
	for _, p := range state.Proxies(g.Cluster) {
		switch beat := s.Presence.Proxy(p); {
		case !beat.Heard && !beat.Silent:
			return nil
		case beat.Certificate != "":
			all = append(all, beat.Certificate)
		case beat.Fresh() && p.Status == fsm.StatusUp:
			return new("")
		}
	}
	if len(all) == 0 {
		return nil
	}
	return new(strings.Join(sorted(all), ""))
}

func sorted(list []string) []string { return slices.Compact(slices.Sorted(slices.Values(list))) }

func serverIDs(state *fsm.State, g *fsm.HostGroup) (ids []string) {
	for _, address := range g.Datasources {
		if a := state.Agent(address); a != nil {
			ids = append(ids, a.ServerID, a.ServerUUID)
		}
	}
	return slices.DeleteFunc(ids, func(id string) bool { return id == "" })
}

// update returns the record of the site that has sent r. A site without any proxy keeps its former ones.
func (r report) update(old fsm.SitePeer) fsm.SitePeer {
	p := old
	p.Addresses.Keepers = cmp.Or(joined(r.Keepers), old.Addresses.Keepers)
	p.Addresses.Proxies = cmp.Or(joined(r.Proxies), old.Addresses.Proxies)
	if r.CA != nil {
		p.CA = *r.CA
	}
	if p != old {
		p.Told = r.Time
	}
	return p
}
