package console

import (
	"cmp"
	"slices"

	"github.com/zerokeeper/zero/cli/internal/view"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

// Tones say how a thing is. Each has a shape of its own beside its colour.
const (
	toneOK       = "ok"
	toneWarning  = "warning"
	toneCritical = "critical"
	toneBusy     = "busy"
	toneNote     = "note"
	toneUnknown  = "unknown"
)

// GroupRow is a host group at a glance. Without live data it has no measurements.
type GroupRow struct {
	Name         string    `json:"name"`
	Cluster      string    `json:"cluster"`
	Tone         string    `json:"tone" doc:"ok: no finding that names the group needs a look; else warning, critical, busy (a switch or announced work) or unknown"`
	Condition    string    `json:"condition" doc:"the tone in words"`
	Primary      string    `json:"primary"`
	Servers      []Server  `json:"servers"`
	LagMS        *int64    `json:"lagMs,omitempty" doc:"of the replica that is furthest behind"`
	Held         *int      `json:"held,omitempty" doc:"writes that wait in the proxies"`
	Queries      *float64  `json:"queriesPerSecond,omitempty" doc:"on the proxies that answer"`
	ArchiveAgeMS *int64    `json:"archiveAgeMs,omitempty" doc:"every older transaction is archived"`
	OpenSwitch   string    `json:"openSwitch,omitempty"`
	LastSwitch   string    `json:"lastSwitch,omitempty"`
	Site         *api.Site `json:"site,omitempty" doc:"its source or second site"`

	primaryDown bool
}

// PrimaryDown reports whether the group needs a failover, and cannot have a planned switch.
func (g GroupRow) PrimaryDown() bool { return g.primaryDown }

// SiteLine gives the group's role among sites and the possible loss, or "".
func (g GroupRow) SiteLine() string { return view.SiteLine(g.Site) }

func hasKind(findings []api.Finding, kind finding.Kind) bool {
	return slices.ContainsFunc(findings, func(f api.Finding) bool { return f.Kind == string(kind) })
}

// Server is a datasource, with what its agent reports.
type Server struct {
	Index        int              `json:"index"`
	Name         string           `json:"name,omitempty" doc:"of its agent"`
	Address      string           `json:"address"`
	Primary      bool             `json:"primary" doc:"by the keepers' record"`
	Zone         string           `json:"zone,omitempty"`
	Up           bool             `json:"up" doc:"its agent has just said that it runs"`
	Tone         string           `json:"tone" doc:"ok, busy (announced work), warning, critical or unknown"`
	Condition    string           `json:"condition" doc:"the tone in words"`
	Acknowledges bool             `json:"acknowledges" doc:"it is a running member of the record, and the primary's commits wait for a member"`
	Replication  string           `json:"replication,omitempty" doc:"a replica's place in the record, in words"`
	LagMS        *int64           `json:"lagMs,omitempty"`
	DelayS       int64            `json:"delayS,omitempty"`
	Version      string           `json:"version,omitempty"`
	Position     string           `json:"position,omitempty"`
	Connections  *int             `json:"connections,omitempty"`
	Load         *float64         `json:"load,omitempty"`
	Maintenance  *api.Hold        `json:"maintenance,omitempty" doc:"zero leaves its replication alone"`
	Differences  []api.Difference `json:"differences,omitempty" doc:"from the primary, as clients would notice them"`

	writablePrimary bool // it is the primary, runs without read_only, and is not reported as down
}

// rowMaker joins the parts of a snapshot.
type rowMaker struct {
	live      bool
	count     count
	agents    map[string]*api.Agent
	byGroup   map[string][]api.Finding
	bySubject map[string][]api.Finding
}

func (r *request) rows() *rowMaker {
	m := &rowMaker{
		live: r.Live, count: r.counter.latest(),
		agents: map[string]*api.Agent{}, byGroup: map[string][]api.Finding{}, bySubject: map[string][]api.Finding{},
	}
	for i, a := range r.view.Agents {
		m.agents[a.Address] = &r.view.Agents[i]
	}
	for _, f := range r.findings {
		m.byGroup[f.Group], m.bySubject[f.Subject] = append(m.byGroup[f.Group], f), append(m.bySubject[f.Subject], f)
	}
	return m
}

// toneOf is the tone of the worst finding.
func toneOf(findings []api.Finding) string {
	switch verdict := view.Verdict(findings); verdict {
	case view.Healthy:
		return toneOK
	case view.Announced:
		return toneBusy
	default:
		return verdict
	}
}

func (m *rowMaker) group(g *api.Group) GroupRow {
	row := GroupRow{
		Name: g.Name, Cluster: g.Cluster, Tone: toneUnknown, Condition: "Unknown", Primary: g.Primary, Servers: make([]Server, len(g.Datasources)),
		OpenSwitch: g.OpenSwitch, LastSwitch: g.LastSwitch,
	}
	for i, d := range g.Datasources {
		row.Servers[i] = m.server(g, d)
	}
	if !m.live {
		return row
	}
	row.LagMS, row.Held, row.ArchiveAgeMS, row.Queries = g.LagMS, new(g.Held), g.ArchiveAgeMS, m.count.rate(g.Name)
	row.Site = g.Site
	switch row.Tone = toneOf(m.byGroup[g.Name]); {
	case g.Frozen != "", hasKind(m.byGroup[g.Name], finding.SiteFrozen):
		row.Tone, row.Condition = toneCritical, "Frozen"
	case hasKind(m.byGroup[g.Name], finding.PrimaryDown), hasKind(m.byGroup[g.Name], finding.PrimaryEmpty):
		row.primaryDown, row.Condition = true, "Primary down"
	case row.Tone == toneCritical:
		row.Condition = "Critical"
	case g.OpenSwitch != "":
		row.Tone, row.Condition = toneBusy, "Switching"
	case g.Maintenance != nil:
		row.Tone, row.Condition = toneWarning, "Failover paused"
	case row.Tone == toneWarning:
		row.Condition = "Warning"
	case row.Tone == toneBusy:
		row.Condition = "Announced work"
	default:
		row.Condition = "OK"
	}
	return row
}

func (m *rowMaker) server(g *api.Group, d api.GroupMember) Server {
	s := Server{Index: d.Index, Address: d.Address, Primary: d.Index == g.Writable, Tone: toneUnknown, DelayS: d.DelayS, Maintenance: d.HandsOff}
	a := cmp.Or(m.agents[d.Address], &api.Agent{AgeMS: -1})
	s.Name, s.Zone, s.Version = a.ID, a.Zone, a.ServerVersion
	switch {
	case !m.live:
		s.Condition = "unknown"
	case d.Agent == "none":
		s.Condition = "no agent"
	case !a.Heard() || !a.Connected:
		s.Condition = "agent silent"
	case a.MySQL.Unsupported:
		s.Tone, s.Condition = toneCritical, "unsupported"
	case a.MySQL.Status == 0 && toneOf(m.bySubject[d.Address]) == toneBusy:
		s.Tone, s.Condition = toneBusy, "stopped"
	case a.MySQL.Status == 0:
		s.Tone, s.Condition = toneCritical, "down"
	default:
		s.Up, s.Tone, s.Condition = true, toneOf(m.bySubject[d.Address]), "writable"
		s.writablePrimary = s.Primary && !d.ReadOnly
		if d.ReadOnly {
			s.Condition = "read-only"
		}
		s.LagMS, s.Differences, s.Connections, s.Load = d.LagMS, d.Differences, new(a.MySQL.Connected), new(a.SystemInfo.LoadAvg.Avg1Min)
		s.Position = a.Position
		if !s.Primary {
			s.Position = cmp.Or(a.Applied, a.Position)
		}
	}
	if !s.Primary {
		s.Acknowledges, s.Replication = m.replication(g, d, &s)
	}
	if m.live && hasKind(m.byGroup[g.Name], finding.PrimaryDown) {
		m.duringOutage(&s)
	}
	return s
}

// duringOutage marks the primary as the cause. A replica that has only lost its source is not at fault.
func (m *rowMaker) duringOutage(s *Server) {
	own := keep(m.bySubject[s.Address], func(f api.Finding) bool { return f.Kind != string(finding.ReplicationBroken) })
	switch {
	case s.Primary && s.Up:
		s.Tone, s.Condition = toneCritical, "unusable"
		s.writablePrimary = false
	case s.Primary:
		s.Tone, s.Condition = toneCritical, "down"
	case s.Up && toneOf(own) != toneCritical:
		s.Tone, s.Condition = toneWarning, "no primary"
	}
}

// replication says whether a replica acknowledges the primary's commits.
func (m *rowMaker) replication(g *api.Group, d api.GroupMember, s *Server) (acknowledges bool, words string) {
	switch {
	case d.HandsOff != nil:
		return false, "in maintenance mode"
	case d.Apart != "":
		return false, "asynchronous: " + view.Apart(d.Apart)
	case d.Replica == "":
		return false, "not semi-sync"
	case d.Replica != api.ReplicaMember:
		return false, d.Replica
	case g.Degraded != nil:
		return false, "not awaited"
	case !s.Up || s.Tone == toneCritical:
		return false, "in the semi-sync set"
	}
	return true, "acknowledges"
}
