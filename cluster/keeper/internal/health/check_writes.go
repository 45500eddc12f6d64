package health

import (
	"maps"
	"slices"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/display"
	"github.com/zerokeeper/zero/cluster/keeper/internal/incident"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

// checkWrites reports why clients cannot write although the primary is writable, or could not after a standby's promotion.
func (r *Reporter) checkWrites(state *fsm.State, g *fsm.HostGroup, out *report) {
	primary := g.Primary()
	frozen := g.IsFrozen() || g.Site.Role == fsm.SiteFrozen
	if beat := r.Presence.Agent(primary); !beat.Answers() || !beat.Open(g) || g.OpenSwitch != "" || frozen {
		return // other findings say why
	}
	serves := func(p *fsm.Proxy) bool {
		return p.Status == fsm.StatusUp && !isAway(out.absences, incident.ProxyStop, p.ID)
	}
	if all := state.Proxies(g.Cluster); len(all) > 0 && !slices.ContainsFunc(all, serves) {
		f := finding.ProxyLeaseless.About(g.Name, "host group %s: no client can write through zero, because no proxy of %s is up", g.Name, g.Cluster).
			Advise("Start a proxy. If one runs, its log says why it does not serve.")
		f.StopsWrites, f.Peers = true, []string{all[0].ID}
		out.add(f)
		return
	}
	refused, leaseless := map[string]string{}, map[string]string{} // by user, and by proxy
	serving := 0
	for _, p := range r.Voters.Active(state, g.Cluster) {
		beat := r.Presence.Proxy(p)
		if !beat.Fresh() || p.Status != fsm.StatusUp {
			continue
		}
		serving++
		if users := beat.Probes[g.Name].Users; users != nil {
			maps.Copy(refused, users.Refused[primary])
		}
		// A proxy that has just met the group's stamp gets its lease with the next answer.
		if since, without := beat.LeaselessSince[g.Name]; without && time.Since(since) > r.Times.Lease && !r.Presence.Agent(primary).Fencing {
			leaseless[p.ID] = ""
		}
	}
	if who, why := display.Names(refused); who != "" {
		f := finding.UserRefused.About(g.Name, "host group %s: its primary %s refuses the login of %s: %s", g.Name, primary, who, why)
		if !g.Site.Writes() {
			f = f.Advise("A standby has its source's accounts. Give the proxies that password with `zeroctl user password USER --existing --now`, or remove the user.")
			f.Severity = api.SeverityWarning
		}
		out.add(f)
	}
	if who, _ := display.Names(leaseless); who != "" {
		f := finding.ProxyLeaseless.About(g.Name, "host group %s: no write passes %s, because no lease arrives there in time", g.Name, who)
		f.StopsWrites, f.Peers = len(leaseless) == serving, slices.Sorted(maps.Keys(leaseless))
		out.add(f)
	}
}

// checkServed reports the configurations that no proxy runs. Clients may reach the servers in another way.
func (r *Reporter) checkServed(state *fsm.State, out *report) {
	clusters := map[string]bool{}
	for _, g := range state.Groups() {
		clusters[g.Cluster] = true
	}
	for _, name := range slices.Sorted(maps.Keys(clusters)) {
		if len(state.Proxies(name)) == 0 {
			out.add(finding.NoProxy.About(name, "no proxy is registered for the configuration %s, so nobody writes through zero", name))
		}
	}
}
