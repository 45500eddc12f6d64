package notify

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/incident"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

// grade is the state of a host group, from the best to the worst.
type grade uint8

const (
	well grade = iota
	degraded
	endangered // degraded, with a critical finding
	unknown
	noWrites
)

// grades has each state's words, its stored level, and how long it must last before anybody is told.
var grades = [...]struct {
	words      string
	level      level
	lastsAfter time.Duration
}{
	well:       {"well", harmless, 0},
	degraded:   {"degraded", warning, lastsAfter[warning]},
	endangered: {"degraded", urgent, lastsAfter[urgent]},
	unknown:    {"writes unknown", urgent, lastsAfter[urgent]},
	noWrites:   {"no writes", writesStopped, 5 * time.Second},
}

var gradeOfLevel = [...]grade{harmless: well, warning: degraded, urgent: endangered, writesStopped: noWrites}

// condition is the recent past of one host group, in this term.
type condition struct {
	witness  incident.Witness
	writes   incident.Writes
	troubles troubles // that bear on its availability
	grade    grade    // at the last look
	steady   time.Duration

	held   [len(grades)]time.Duration // of unknown and noWrites: see trouble.held
	better [len(grades)]time.Duration // how long the group has been better than each grade
	absent map[string]time.Duration   // how long each mark that the receivers know has been gone
}

// look takes the findings that bear on the group's availability.
func (c *condition) look(reports incident.Reports, findings []api.Finding, now time.Time) {
	c.writes = c.witness.Look(reports, now)
	if c.writes.Flow == incident.Pass && c.writes.Why != "" {
		findings = withUrgentRefusals(findings)
	}
	c.troubles = c.troubles.after(findings, now)
	present := well
	for _, t := range c.troubles {
		present = max(present, gradeOfLevel[t.level])
	}
	explained := present == well && slices.ContainsFunc(findings, isAnnounced)
	switch c.writes.Flow {
	case incident.Stopped:
		present = noWrites
	case incident.Unknown:
		present = unknown
	case incident.Pass:
	}
	c.steady = countWhile(present == c.grade, c.steady)
	c.grade = present
	c.held[noWrites] = max(fill(present == noWrites, c.held[noWrites], grades[noWrites].lastsAfter), c.writes.Lasted)
	c.held[unknown] = fill(present >= unknown && !explained, c.held[unknown], grades[unknown].lastsAfter)
	for g := range c.better {
		// A group that turns some clients away is not well.
		hindered := grade(g) == degraded && c.writes.Why != ""
		c.better[g] = countWhile(present < grade(g) && !hindered, c.better[g])
	}
}

// withUrgentRefusals is for a group that commits, and turns clients away. An application that connects for each request is down then,
// so a full proxy is more than a warning.
func withUrgentRefusals(findings []api.Finding) []api.Finding {
	list := slices.Clone(findings)
	for i, f := range list {
		if f.Kind == string(finding.ProxyFull) && f.Severity == api.SeverityWarning {
			list[i].Severity = api.SeverityCritical
		}
	}
	return list
}

// lasts reports whether the present grade has lasted long enough to be told. For a degraded group, see news.
func (c *condition) lasts() bool {
	return c.grade >= unknown && c.held[c.grade] >= grades[c.grade].lastsAfter
}

// worstFirst lists the present troubles. One that stops writes comes first, and among equals the newest.
func (c *condition) worstFirst() (list []trouble) {
	for _, key := range slices.Sorted(maps.Keys(c.troubles)) {
		if t := c.troubles[key]; t.level > harmless {
			list = append(list, t)
		}
	}
	slices.SortStableFunc(list, byWeight)
	return list
}

// mark stands in an incident's Kinds for a trouble that its receivers know at a level.
func mark(key string, l level) string { return fmt.Sprint(key, "@", l) }

// marks returns what a message tells the receivers now: the troubles, and the kinds of their findings.
func (c *condition) marks() (list []string) {
	for _, t := range c.worstFirst() {
		list = t.withKinds(list)
		for l := warning; l <= t.level; l++ {
			list = append(list, mark(t.Key, l))
		}
	}
	return list
}

// news finds a lasting trouble that an incident's receivers do not know.
func (c *condition) news(row fsm.Incident, now time.Time) (_ trouble, found bool) {
	for _, t := range c.worstFirst() {
		if l := t.lasting(); l > harmless && !slices.Contains(row.Kinds, mark(t.Key, l)) {
			return t, true
		}
		if addition, grown := t.addition(row, now); grown {
			t.Cause, t.Consequences = addition, nil
			return t, true
		}
	}
	return trouble{}, false
}

// age counts how long the known marks have been gone.
func (c *condition) age(known []string) {
	present, absent := c.marks(), map[string]time.Duration{}
	for _, m := range known {
		absent[m] = countWhile(!slices.Contains(present, m), c.absent[m])
	}
	c.absent = absent
}

// hides reports whether announced work covers a trouble that an incident's receivers know.
func (c *condition) hides(row fsm.Incident) bool {
	for key, t := range c.troubles {
		if t.has(isAnnounced) && slices.Contains(row.Kinds, mark(key, warning)) {
			return true
		}
	}
	return false
}

// availabilityOf returns a test of whether a finding belongs to the incident about a group's availability.
func (v view) availabilityOf(g *fsm.HostGroup) func(api.Finding) bool {
	keys := map[string]bool{}
	for _, f := range v.findings {
		counts := f.Severity != api.SeverityNote || isAnnounced(f)
		keys[f.Incident] = keys[f.Incident] || counts && v.degrades(g, f)
	}
	return func(f api.Finding) bool { return keys[f.Incident] && (f.Group == "" || f.Group == g.Name) }
}

func (v view) degrades(g *fsm.HostGroup, f api.Finding) bool {
	if !incident.Degrades(f) {
		return false
	}
	if f.Group != "" {
		return f.Group == g.Name
	}
	onItsHost := func(server string) bool { return incident.OfServer(v.state, server) == f.Incident }
	isItsProxy := func(p *fsm.Proxy) bool { return p.ID == f.Subject }
	return slices.ContainsFunc(g.Datasources, onItsHost) || slices.ContainsFunc(v.state.Proxies(g.Cluster), isItsProxy)
}

// rebuilds reports a clone, at whose end the server is down once more.
func (c *condition) rebuilds() bool {
	return slices.ContainsFunc(c.worstFirst(), func(t trouble) bool { return t.has(isRebuild) })
}
