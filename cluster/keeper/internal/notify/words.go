package notify

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/display"
	"github.com/zerokeeper/zero/cluster/keeper/internal/incident"
	"github.com/zerokeeper/zero/cluster/keeper/internal/notify/receiver"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/clip"
	"github.com/zerokeeper/zero/transport/finding"
)

// A message has a remedy's commands only within these bounds, because a part of them could do harm.
const (
	maxCommands = 5
	maxCommand  = 400 // bytes
)

// maxConsequence is in bytes. It leaves room for the remedy in a chat's message.
const maxConsequence = 160

func clock(nanos int64) string { return display.Time(nanos).Format(time.DateTime) + " UTC" }

// writes says what the heartbeats show of a group's writes, and whether they go on.
func (v view) writes(g *fsm.HostGroup) (_ string, confirmed bool) {
	seen, primary := v.groups[g.Name].writes, display.Servers(v.state).Of(g.Primary())
	serving, proxies := seen.Serving, seen.Proxies
	switch open := v.state.Switch(g.OpenSwitch); {
	case seen.Flow == incident.Stopped:
		return fmt.Sprintf("Host group %s takes NO WRITES: %s.", g.Name, seen.Why), false
	case open != nil && open.ChangesRole():
		return fmt.Sprintf("An operator is moving the writes of host group %s between its sites.", g.Name), false
	case seen.Flow == incident.Unknown:
		return fmt.Sprintf("It is UNKNOWN whether clients can write to host group %s: %s.", g.Name, seen.Why), false
	case g.Site.Role == fsm.SiteStandby:
		return fmt.Sprintf("Host group %s is a read-only standby here, and its source's writes do not depend on it. %d of %d proxies reach its primary %s.",
			g.Name, serving, proxies, primary), serving > 0
	case seen.Why != "":
		return fmt.Sprintf("Host group %s has committed writes in the last seconds, but %s.", g.Name, seen.Why), false
	}
	line := fmt.Sprintf("Host group %s takes writes: its primary %s is writable, and %d of %d proxies reach it.", g.Name, primary, serving, proxies)
	if v.about(finding.LockQueue, g.Primary()) != "" {
		line += " But some statements WAIT for a lock."
	}
	if slices.ContainsFunc(v.state.Proxies(g.Cluster), func(p *fsm.Proxy) bool { return v.about(finding.ProxyFull, p.ID) != "" }) {
		line += " A proxy has REFUSED clients lately."
	}
	return line, true
}

// about returns the text of a subject's finding of one kind, or "".
func (v view) about(kind finding.Kind, subject string) string {
	for _, f := range v.findings {
		if f.Kind == string(kind) && f.Subject == subject {
			return f.Text
		}
	}
	return ""
}

// application describes one group, or all with the affected ones first.
func (v view) application(group string) []string {
	var affected, well []string
	for _, g := range v.state.Groups() {
		if group != "" && group != g.Name {
			continue
		}
		if line, confirmed := v.writes(g); confirmed {
			well = append(well, line)
		} else {
			affected = append(affected, line)
		}
	}
	return append(affected, well...)
}

func (v view) ofTrouble(t trouble, l level) receiver.Message {
	m := v.describe(t)
	m.Urgent, m.Application = l >= urgent, v.application(t.Cause.Group)
	if t.Cause.Group != "" {
		m.Title = v.titled(t.Cause.Group) + ": " + m.Title
	} else {
		m.Title += atSite(v.state)
	}
	return m
}

// describe words a trouble's cause, consequences and remedy. Of further troubles it names only the causes.
func (v view) describe(t trouble, further ...trouble) receiver.Message {
	names, cause := display.Servers(v.state), t.Cause
	m := receiver.Message{Title: strings.ReplaceAll(cause.Kind, "-", " "), Happened: []string{names.In(cause.Text)}, Do: v.remedy(cause)}
	if cause.Subject != cause.Group && cause.Subject != finding.Cluster {
		m.Title += " (" + names.Of(cause.Subject) + ")"
	}
	m.Happened = slices.Concat(m.Happened, v.also(causes(further)), v.also(t.Consequences))
	if i := slices.IndexFunc(t.Consequences, func(f api.Finding) bool { return f.StopsWrites }); i >= 0 && !cause.StopsWrites {
		m.Do = slices.Insert(m.Do, 0, names.In(t.Consequences[i].Remedy))
	}
	return m
}

func causes(list []trouble) (found []api.Finding) {
	for _, t := range list {
		found = append(found, t.Cause)
	}
	return found
}

func (v view) also(list []api.Finding) (lines []string) {
	names := display.Servers(v.state)
	for _, f := range list {
		if f.Severity != api.SeverityNote {
			lines = append(lines, "also: "+clip.Marked(names.In(f.Text), maxConsequence))
		}
	}
	return lines
}

func (v view) remedy(f api.Finding) []string {
	names := display.Servers(v.state)
	lines := []string{names.In(f.Remedy)}
	long := func(c api.RemedyCommand) bool { return len(c.Shell+c.SQL) > maxCommand }
	if len(f.Commands) <= maxCommands && !slices.ContainsFunc(f.Commands, long) {
		for _, c := range f.Commands {
			where := ""
			if c.On != "" {
				where = "on " + names.Of(c.On) + ": "
			}
			lines = append(lines, "  "+where+c.Shell+c.SQL)
		}
	}
	return append(lines, fmt.Sprintf("`zeroctl status` shows the present state. The manual has more at %s.", f.Anchor))
}

func (v view) ofEnd(row fsm.Incident) receiver.Message {
	took := max(time.Duration(row.Ended-row.Since), time.Second).Round(time.Second)
	m := receiver.Message{
		Event: receiver.Over, Title: row.Title, Application: v.application(row.Group), Do: []string{"Nothing."},
		Happened: []string{fmt.Sprintf("It is over. It began at %s, and took %s.", clock(row.Since), took)},
	}
	if isAvailability(&row) && v.groups[row.Group] == nil {
		m.Title = row.Group + ": removed from the configuration"
	} else if row.Level == writesStopped && v.groups[row.Group] != nil { // of release 0.5, whose title says "no writes"
		m.Title = v.titled(row.Group) + ": the outage that began at " + clock(row.Since)
	}
	if len(finding.Problems(v.findings)) > 0 {
		m.Do = []string{"`zeroctl status` shows other things that need a look."}
	}
	return m
}

// ofOutage says only what a keeper can know without heartbeats. The keepers that it misses may have a leader.
func ofOutage(o outage, keeper string, missing []string, groups []knownGroup) receiver.Message {
	m := receiver.Message{
		Incident: o.id(), Event: receiver.Began, Urgent: true, Title: outageTitle, Keeper: keeper,
		Happened:    []string{fmt.Sprintf("Keeper %s has had no leader since %s. Without a leader nothing fails over.", keeper, clock(o.Since))},
		Application: []string{"Writes may have stopped. Only a leader can check that."},
		Do:          []string{fmt.Sprintf("Run `zeroctl status`, and read the keepers' logs. The manual has more at %s.", finding.NoLeader.New("").Anchor)},
	}
	if who := strings.Join(missing, ", "); who != "" {
		m.Happened = append(m.Happened, fmt.Sprintf("It cannot reach these keepers: %s. Either they are down, or %s is cut off from them.", who, keeper))
		m.Do = slices.Insert(m.Do, 0, "Bring these keepers back, or repair the network to them: "+who+".")
	}
	for _, g := range groups {
		line := "Unless other keepers have a leader, host group " + g.Name + " takes no writes."
		if g.Standby {
			line = "Host group " + g.Name + " is read-only at this site, and its source's writes do not depend on it."
		} else if g.Failsafe {
			line = "Unless other keepers have a leader, host group " + g.Name + " takes writes only while the hosts of all its servers run and reach each other (failsafe)."
		}
		m.Application = append(m.Application, line)
	}
	return m
}
