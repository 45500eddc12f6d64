package health

import (
	"github.com/zerokeeper/zero/cluster/keeper/internal/display"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/clip"
	"github.com/zerokeeper/zero/transport/finding"
)

func splitLocal(all []api.Proxy) (others, local []api.Proxy) {
	others = []api.Proxy{}
	for _, p := range all {
		if p.Accounts == "" {
			others = append(others, p)
		} else {
			local = append(local, p)
		}
	}
	return others, local
}

// checkLocalProxies gives all local proxies in trouble one note.
func (r *Reporter) checkLocalProxies(state *fsm.State, out *report) {
	troubles := map[string]string{}
	for _, p := range state.AllProxies("") {
		if !p.IsLocal() || p.IsInstance() || p.Status == fsm.StatusUnreg {
			continue
		}
		if trouble := r.localTrouble(p); trouble != "" {
			troubles[p.ID] = p.ID + " " + clip.Head(trouble, 300)
		}
	}
	if who, why := display.Names(troubles); who != "" {
		out.add(finding.LocalProxyTrouble.About(finding.Cluster, "the applications on %s may not be served by their local proxy: %s", who, why))
	}
}

func (r *Reporter) localTrouble(p *fsm.Proxy) (trouble string) {
	switch {
	case p.Status == fsm.StatusLost:
		return "sends no heartbeats"
	case p.ConfError != "":
		return "refused a configuration: " + p.ConfError
	}
	for _, probe := range r.Presence.Proxy(p).Probes {
		if probe.Failures > 1 && r.Presence.Agent(probe.Address).Answers() {
			trouble = max(trouble, "does not reach "+probe.Address+": "+probe.Error)
		}
		for address, why := range probe.NoLogin {
			if r.Presence.Agent(address).Answers() {
				trouble = max(trouble, "cannot log in to "+address+": "+why)
			}
		}
	}
	return trouble
}
