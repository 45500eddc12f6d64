package health

import (
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/display"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

// checkKeepers reports the brake, and a keeper group that survives no loss.
func (r *Reporter) checkKeepers(state *fsm.State, out *report) {
	if brake := state.Brake(); brake.Active(r.Env.Now().UnixNano()) {
		out.add(finding.Brake.About(finding.Cluster, "AUTOMATIC FAILOVER IS PAUSED, %s: nothing is switched automatically in the whole cluster", brake).
			With(finding.Zeroctl("brake", "off")))
	}
	voters := 0
	for _, m := range r.Env.Members() {
		if m.Voter {
			voters++
		}
	}
	if voters < 3 && !r.Dev {
		few := finding.FewKeepers.About(finding.Cluster, "%d voting keepers: the loss of one stops all changes", voters)
		if voters == 1 && len(state.Nodes()) == 1 && len(state.Groups()) == 0 { // a tunnel server on one host, which more keepers would not save
			few.Severity, few.Text = api.SeverityNote, "one keeper and one node serve the tunnels, so they depend on both"
			few = few.Advise("To survive the loss of a host, run three keepers and a second node.")
		}
		out.add(few)
	}
}

// checkProxies reports proxies that are away, or do not run the live configuration.
func (r *Reporter) checkProxies(state *fsm.State, out *report) {
	for _, p := range state.Proxies("") {
		if p.ConfError == "" && (p.IsInstance() || p.Status != api.StatusUp && r.Voters.Passing(state, p)) {
			continue // a reload is no fault
		}
		switch {
		case r.leading() && r.Voters.Missing(p):
			out.add(finding.ProxyMissing.About(p.ID, "proxy %s is missing since %s", p.ID, display.Time(p.Since).Format(time.RFC3339)).
				Advise("Start the proxy. If it is gone for good, take it off the list.").
				With(finding.Zeroctl("proxy", "unregister", p.ID, "--reason", "gone for good")))
		case p.Status == api.StatusReady && p.ConfError != "":
			out.add(finding.ConfigRefused.About(p.ID, "proxy %s is not up, it cannot use the configuration: %s", p.ID, p.ConfError))
		case p.Status != api.StatusUp:
			out.add(finding.ProxyDown.About(p.ID, "proxy %s is %s", p.ID, p.Status))
		case p.ConfError != "":
			out.add(finding.ConfigRefused.About(p.ID, "proxy %s refused a configuration: %s", p.ID, p.ConfError))
		case r.leading() && !r.Connections.HasProxy(p): // only the leader knows
			out.add(finding.ProxyDisconnected.About(p.ID, "proxy %s is not connected to the leader", p.ID))
		}
		if live := state.LiveConfig(p.Cluster); live != nil && p.Status == api.StatusUp && p.ConfError == "" && p.ConfVersion != live.ConfigID {
			out.add(finding.ConfigOutdated.About(p.ID, "proxy %s runs configuration %q, %s is live", p.ID, p.ConfVersion, live.ConfigID))
		}
	}
}
