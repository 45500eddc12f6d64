package health

import (
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/display"
	"github.com/zerokeeper/zero/cluster/keeper/internal/switching"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// proxyProblems reports proxies that are away, or do not run the live configuration.
func (r *Reporter) proxyProblems(state *fsm.State, add addProblem) {
	for _, p := range r.viewProxies(state) {
		row := state.Proxy(p.Cluster, p.ID)
		switch {
		case row != nil && r.leading() && r.Roster.Missing(row):
			add("proxy %s is missing since %s: start it, or take it off the list with `zeroctl proxy unregister %s --reason TEXT`",
				p.ID, display.Time(row.Since).Format(time.RFC3339), p.ID)
		case p.Status == api.StatusReady && p.ConfError != "":
			add("proxy %s is not up, it cannot use the configuration: %s", p.ID, p.ConfError)
		case p.Status != api.StatusUp:
			add("proxy %s is %s", p.ID, p.Status)
		case p.ConfError != "":
			add("proxy %s refused a configuration: %s", p.ID, p.ConfError)
		case !p.Connected && r.leading(): // only the leader knows
			add("proxy %s is not connected to the leader", p.ID)
		}
		if live := state.LiveConfig(p.Cluster); live != nil && p.Status == api.StatusUp && p.ConfError == "" && p.ConfVersion != live.ConfigID {
			add("proxy %s runs configuration %q, %s is live", p.ID, p.ConfVersion, live.ConfigID)
		}
	}
}

// serverProblems reports the first problem of each server and its agent.
func (r *Reporter) serverProblems(state *fsm.State, g *fsm.HostGroup, add addProblem) {
	view := r.viewGroup(state, g)
	for _, m := range view.Datasources {
		switch beat := r.Presence.Agent(m.Address); {
		case m.Agent == "none" && m.Index == g.Writable:
			add("datasource %s is the writable one of host group %s: %s", m.Address, g.Name, switching.Unfenceable)
		case m.Agent != fsm.StatusUp:
			add("datasource %s of host group %s: agent %s", m.Address, g.Name, m.Agent)
		case beat.FellSilent():
			add("datasource %s of host group %s: its agent is silent for %s; what is shown is what it said last",
				m.Address, g.Name, beat.Age.Round(time.Second))
		case view.Failsafe && m.Listen == "" && len(view.Datasources) > 1:
			add("datasource %s of host group %s: failsafe is on, and its agent does not listen: without --listen the primary cannot stay writable when no keeper is reachable",
				m.Address, g.Name)
		case m.Alarm == "" && beat.Heard && beat.Role == "" && beat.MySQL.Status != 1 && g.OpenSwitch == "":
			add("datasource %s of host group %s: its agent is up, and its server does not answer it: look at the agent's log", m.Address, g.Name)
		case m.Alarm != "":
			add("datasource %s of host group %s: %s", m.Address, g.Name, m.Alarm)
		case m.Index == g.Writable && m.ReadOnly && g.OpenSwitch == "":
			add("datasource %s is the writable one of host group %s, but read-only", m.Address, g.Name)
		case m.Index != g.Writable && !m.ReadOnly && m.Role != "" && g.OpenSwitch == "":
			add("datasource %s of host group %s is not the writable one, but not read-only", m.Address, g.Name)
		}
	}
}
