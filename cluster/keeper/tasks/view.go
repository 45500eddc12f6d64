package tasks

import (
	"slices"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/cluster/keeper/internal/eligibility"
	"github.com/zerokeeper/zero/cluster/keeper/internal/stops"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// server is the last heartbeat of a datasource's agent.
type server struct {
	api.AgentHeartbeatRequest
	fresh      bool
	apart      string // why the server stays outside the record
	neighbour  bool
	drift      string
	uncompared bool

	apartAfterRebuild string // the same, without regard to a rewind
}

func (s server) alive() bool { return s.trouble() == "" }

// trouble says why a server is not known to be alive, or returns "".
func (s server) trouble() string {
	switch {
	case !s.fresh:
		return "its agent is silent"
	case s.Dead:
		return "its process is gone"
	case s.Empty && s.MySQL.Status != 1 && s.Role != "": // the primary (R42)
		return "it is empty"
	case s.MySQL.Status != 1 || s.HungMS != 0:
		return "it does not answer its agent"
	case s.StalledMS != 0:
		return "its commits stand still"
	}
	return ""
}

// report returns the agent's current report of a task.
func (s server) report(k fsm.TaskKey) (api.TaskReport, bool) {
	for _, r := range slices.Backward(s.Tasks.Reports) {
		if s.fresh && r.Kind == k.Kind && r.ID == k.ID {
			return r, true
		}
	}
	return api.TaskReport{}, false
}

// view is the input of every decision about one host group.
type view struct {
	group   *fsm.HostGroup
	servers map[string]server
	tasks   []*fsm.Task // newest first
	claimed []stops.Job
	brake   fsm.Hold
	now     time.Time
	closing bool // the clone that is being planned closes the primary

	compared fsm.Verification
}

// primaryOpen reports whether the primary's last heartbeat shows it at work in the group's role.
func (v view) primaryOpen() bool {
	p := v.servers[v.primary()]
	return eligibility.PrimaryOpen(v.group, &p.AgentHeartbeatRequest)
}

// primaryClosed reports whether the primary logs nothing, neither for clients nor from a source.
func (v view) primaryClosed() bool {
	return v.servers[v.primary()].ReadOnly && (!v.primaryOpen() || v.group.Site.Role == fsm.SiteFrozen)
}

func viewOf(env *feature.Env, state *fsm.State, g *fsm.HostGroup) view {
	v := view{group: g, servers: map[string]server{}, tasks: state.Tasks(g), brake: state.Brake(), now: env.Now(), compared: fsm.VerificationOf(state, g)}
	v.claimed = stops.Claimed(env.Agents)
	for _, address := range g.Datasources {
		beat, fresh := env.Agents.Beat(address)
		v.servers[address] = server{
			AgentHeartbeatRequest: beat, fresh: fresh, apart: state.Apart(g, address), apartAfterRebuild: state.ApartAfterRebuild(g, v.primary(), address),
			drift: fsm.Drift(state, address), uncompared: fsm.Uncompared(state, address), neighbour: state.Neighbour(g, address),
		}
	}
	return v
}

func views(env *feature.Env, state *fsm.State) (list []view) {
	for _, g := range state.Groups() {
		list = append(list, viewOf(env, state, g))
	}
	return list
}

func (v view) primary() string { return v.group.Primary() }

// stops returns the facts that say what a stop costs, and which work is in the way.
func (v view) stops() stops.Group {
	g := stops.Group{HostGroup: v.group, Servers: map[string]stops.Server{}, Tasks: v.tasks, Claimed: v.claimed}
	for address, s := range v.servers {
		g.Servers[address] = stops.Server{AgentHeartbeatRequest: &s.AgentHeartbeatRequest, Fresh: s.fresh, Apart: s.apart, Neighbour: s.neighbour}
	}
	return g
}

// asDonor asks the table of eligibility whether a server may be copied.
func (v view) asDonor(address string) eligibility.Verdict {
	s := v.servers[address]
	return eligibility.Judge(eligibility.Donor, &eligibility.Server{
		Address: address, Report: s.heartbeat(), Primary: v.servers[v.primary()].heartbeat(), Group: v.group, Settings: v.group.Settings,
		Apart: s.apart, Drift: s.drift, Uncompared: s.uncompared, Compared: v.compared,
	})
}

func (s server) heartbeat() eligibility.Report {
	return eligibility.Report{AgentHeartbeatRequest: s.AgentHeartbeatRequest, Heard: s.fresh, Fresh: s.fresh}
}

// history returns a datasource's tasks of one kind, newest first.
func (v view) history(address, kind string) []*fsm.Task {
	return slices.DeleteFunc(slices.Clone(v.tasks), func(t *fsm.Task) bool { return t.Key.Address != address || t.Key.Kind != kind })
}

// running returns the id of a datasource's running task of one kind, or "". A report is newer than the record.
func (v view) running(address, kind string) string {
	s := v.servers[address]
	for _, r := range s.Tasks.Reports {
		if s.fresh && r.Kind == kind && r.State == api.TaskRunning {
			return r.ID
		}
	}
	for _, t := range v.history(address, kind) {
		if _, reported := s.report(t.Key); t.Running() && !reported {
			return t.Key.ID
		}
	}
	return ""
}

// show combines a task's record with its progress.
func (v view) show(t *fsm.Task) api.Task {
	o := t.Outcome
	report := api.TaskReport{ID: t.Key.ID, Kind: t.Key.Kind, Phase: o.Phase, Bytes: o.Bytes, Position: o.Position, Location: o.Location, Error: o.Error}
	if live, ok := v.servers[t.Key.Address].report(t.Key); ok && t.Running() {
		report = live
	} else if ok {
		report.Lacks, report.Saved = live.Lacks, live.Saved
	}
	report.State, report.Donor = o.State, t.Donor
	return api.Task{
		TaskReport: report, HostGroup: t.Group, Address: t.Key.Address, By: t.By,
		StartedMS: time.Unix(0, t.Started).UnixMilli(), EndedMS: time.Unix(0, t.Ended).UnixMilli(),
	}
}
