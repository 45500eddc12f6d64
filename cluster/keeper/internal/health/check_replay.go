package health

import (
	"github.com/zerokeeper/zero/cluster/keeper/internal/display"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
	"github.com/zerokeeper/zero/transport/markers"
)

// checkReplay reports what keeps the key replay from working in a whole group. The proxies check each user's markers.
func (r *Reporter) checkReplay(state *fsm.State, g *fsm.HostGroup, out *report) {
	live := state.LiveConfig(g.Cluster)
	if live == nil || !r.proxied.of(live).replaying[g.Name] {
		return
	}
	old, filtered := map[string]string{}, map[string]string{}
	for _, p := range state.Proxies(g.Cluster) {
		if beat := r.Presence.Proxy(p); p.Status != fsm.StatusUnreg && beat.Fresh() && !beat.KnowsReplay {
			old[p.ID] = ""
		}
	}
	for _, address := range g.Datasources {
		if view := r.Presence.Agent(address).Clients; view != nil {
			if filter := markers.Filtered(view.Filters); filter != "" {
				filtered[address] = filter
			}
		}
	}
	out.add(judgeReplay(g, old, filtered)...)
}

// judgeReplay takes the proxies that ignore the key, and the filters of the servers that leave the markers out.
func judgeReplay(g *fsm.HostGroup, old, filtered map[string]string) (list []api.Finding) {
	add := func(why, remedy string) {
		f := finding.ReplayImpossible.About(g.Name, "host group %s: its users' option replay cannot work, because %s", g.Name, why)
		f.Remedy = remedy + " Or remove the option with `zeroctl user replay USER --off`."
		list = append(list, f)
	}
	switch {
	case g.Settings.Policy == fsm.PolicyAvailable:
		add("its policy is available, under which a failover may lose writes", "Set `policy: lossless`.")
	case !g.KeepsWrites():
		add("its commits wait for no replica", "Add a replica, and let it catch up.")
	}
	if who, _ := display.Names(old); who != "" {
		add("these proxies are too old for it: "+who, "Upgrade those proxies.")
	}
	if who, filter := display.Names(filtered); who != "" {
		add(filter+" leaves "+markers.Database+" out on "+who, "Let those servers log and replicate "+markers.Database+".")
	}
	return list
}
