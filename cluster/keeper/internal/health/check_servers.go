package health

import (
	"cmp"
	"fmt"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/fleet"
	"github.com/zerokeeper/zero/cluster/keeper/internal/switching"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

// datasource names a server at the start of a finding's text.
func datasource(g *fsm.HostGroup, address string) string {
	return fmt.Sprintf("server %s of host group %s", address, g.Name)
}

// checkServers reports each agent that is away, and what the others say of their servers.
func (r *Reporter) checkServers(state *fsm.State, g *fsm.HostGroup, out *report) {
	for i, address := range g.Datasources {
		switch agent, beat := state.Agent(address), r.Presence.Agent(address); {
		case agent == nil && i == g.Writable:
			role := cmp.Or(when(g.Site.Writes(), "writable one"), "primary")
			out.add(finding.AgentMissing.About(address, "server %s is the %s of host group %s: %s", address, role, g.Name, switching.Unfenceable))
		case agent == nil:
			out.add(finding.AgentMissing.About(address, "%s: agent none", datasource(g, address)))
		case agent.Status != fsm.StatusUp:
			out.add(finding.AgentSilent.About(address, "%s: agent %s", datasource(g, address), agent.Status))
		case beat.FellSilent():
			out.add(finding.AgentSilent.About(address, "%s: its agent is silent for %s; what is shown is what it said last",
				datasource(g, address), beat.Age.Round(time.Second)))
		default:
			if g.Settings.Failsafe && agent.Listen == "" && len(g.Datasources) > 1 {
				out.add(finding.AgentNotListening.About(address,
					"%s: failsafe is on, and its agent does not listen: without --listen the primary cannot stay writable when no keeper is reachable",
					datasource(g, address)))
			}
			out.add(reported(g, address, beat)...)
			checkRole(g, address, beat, out)
		}
	}
}

// reported returns an agent's own findings. An older agent has only the text of its alarm.
func reported(g *fsm.HostGroup, address string, beat fleet.AgentBeat) []api.Finding {
	own := beat.Findings
	if len(own) == 0 && beat.Alarm != "" {
		own = finding.Bound([]api.Finding{finding.AgentAlarm.New("%s", beat.Alarm)})
	}
	list := located(g, address, own)
	for i, f := range list {
		if f.Kind == string(finding.ReplicationBroken) && !beat.Receiving {
			list[i].Peers = []string{cmp.Or(beat.Source, g.Primary())}
		}
	}
	return list
}

// located makes the server at address the subject of findings that have none.
func located(g *fsm.HostGroup, address string, findings []api.Finding) (list []api.Finding) {
	for _, f := range findings {
		commands := f.Commands
		f.Subject, f.Text, f.Commands = address, datasource(g, address)+": "+f.Text, nil
		for _, c := range commands {
			if c.SQL != "" {
				c.On = cmp.Or(c.On, address)
			}
			f = f.With(c)
		}
		list = append(list, f)
	}
	return list
}

// checkRole compares a server with its place in the group. A switch or a rewind changes roles on purpose.
func checkRole(g *fsm.HostGroup, address string, beat fleet.AgentBeat, out *report) {
	primary := address == g.Primary()
	rolesChange := g.OpenSwitch != "" || g.Rewind.Disturbs()
	hasOwnFinding := beat.MySQL.Unsupported || primary && beat.Empty
	switch {
	case !beat.Heard || rolesChange || hasOwnFinding:
	case beat.Role == "" && beat.MySQL.Status != 1:
		down := finding.ServerDown.About(address, "%s: its agent is up, and its server does not answer it", datasource(g, address))
		if !primary {
			down = down.Advise("Read the agent's log, and check the server's disk. Start the server if it does not run.")
		}
		out.add(down)
	case primary && !g.Site.Writes():
		out.add(judgeStandbyPrimary(g, address, beat)...)
	case primary && beat.ReadOnly && !g.Rewind.Holds():
		out.add(finding.PrimaryReadOnly.About(address, "server %s is the writable one of host group %s, but read-only", address, g.Name))
	case !primary && !beat.ReadOnly && beat.Role != "" && (beat.Role == "primary" || !pluginClones(beat)):
		out.add(finding.ReplicaWritable.About(address, "%s is not the writable one, but not read-only", datasource(g, address)))
	}
}

// judgeStandbyPrimary is checkRole for the primary of a site that takes no writes.
func judgeStandbyPrimary(g *fsm.HostGroup, address string, beat fleet.AgentBeat) []api.Finding {
	switch {
	case beat.Open(g) || g.Rewind.Holds() || beat.Role == "":
		return nil
	case beat.ReadOnly:
		return []api.Finding{finding.PrimaryReadOnly.About(address, "%s is the standby's primary, but is fenced, and so does not follow the source", datasource(g, address))}
	}
	return []api.Finding{finding.ReplicaWritable.About(address, "%s is not read-only, although this site takes no writes", datasource(g, address))}
}
