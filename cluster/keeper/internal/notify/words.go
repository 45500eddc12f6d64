package notify

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/display"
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
	stops := func(f api.Finding) bool { return f.StopsWrites && (f.Group == "" || f.Group == g.Name) }
	if i := slices.IndexFunc(v.findings, stops); i >= 0 {
		return fmt.Sprintf("Host group %s takes NO WRITES (%s).", g.Name, v.findings[i].Kind), false
	}
	primary := display.Servers(v.state).Of(g.Datasources[g.Writable])
	serving, proxies := v.Health.Serving(v.state, g)
	switch open := v.state.Switch(g.OpenSwitch); {
	case open != nil && open.ChangesRole():
		return fmt.Sprintf("An operator is moving the writes of host group %s between its sites.", g.Name), false
	case g.Site.Role == fsm.SiteFrozen:
		return fmt.Sprintf("Host group %s serves NO CLIENT at this site, because the other site was promoted.", g.Name), false
	case g.Site.Role == fsm.SiteStandby:
		return fmt.Sprintf("Host group %s is a read-only standby here, and its source's writes do not depend on it. %d of %d proxies reach its primary %s.",
			g.Name, serving, proxies, primary), serving > 0
	case serving == 0:
		return fmt.Sprintf("Host group %s may take no writes: no proxy is known to reach a writable %s, or no replica acknowledges its commits.", g.Name, primary), false
	}
	line := fmt.Sprintf("Host group %s takes writes: its primary %s is writable, and %d of %d proxies reach it.", g.Name, primary, serving, proxies)
	if v.about(finding.LockQueue, g.Datasources[g.Writable]) != "" {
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
	names, cause := display.Servers(v.state), t.Cause
	m := receiver.Message{
		Urgent: l >= urgent, Title: strings.ReplaceAll(cause.Kind, "-", " "),
		Happened: []string{names.In(cause.Text)}, Application: v.application(cause.Group), Do: v.remedy(cause),
	}
	if cause.Subject != cause.Group && cause.Subject != finding.Cluster {
		m.Title += " (" + names.Of(cause.Subject) + ")"
	}
	if l == writesStopped {
		m.Title = "no writes, " + m.Title
	}
	if cause.Group != "" {
		m.Title = v.titled(cause.Group) + ": " + m.Title
	} else {
		m.Title += atSite(v.state)
	}
	for _, f := range t.Consequences {
		if f.Severity != api.SeverityNote {
			m.Happened = append(m.Happened, "also: "+clip.Marked(names.In(f.Text), maxConsequence))
		}
	}
	if i := slices.IndexFunc(t.Consequences, func(f api.Finding) bool { return f.StopsWrites }); i >= 0 && !cause.StopsWrites {
		m.Do = slices.Insert(m.Do, 0, names.In(t.Consequences[i].Remedy))
	}
	return m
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

func (v view) ofFailover(s *fsm.Switch, shown api.Switch, l level) receiver.Message {
	names := display.Servers(v.state)
	from, to := names.Of(s.FromAddress), names.Of(s.ToAddress)
	m := receiver.Message{
		Urgent: l >= urgent, Title: fmt.Sprintf("%s: failover from %s to %s", v.titled(s.Group), from, to), Application: v.application(s.Group),
		Happened: []string{
			fmt.Sprintf("The primary %s of host group %s has failed, and %s has taken over.", from, s.Group, to),
			"The reason: " + names.In(s.Reason),
		},
		Do: []string{
			fmt.Sprintf("Start %s if it stays down. Another message follows when it is a replica again.", from),
			fmt.Sprintf("`zeroctl agent log %s` shows why it stopped, and `zeroctl switch show %s` shows the failover.", from, s.ID),
		},
	}
	if disk := v.about(finding.ServerDisk, s.FromAddress); disk != "" {
		m.Happened = append(m.Happened, "also: "+names.In(disk))
	}
	g := v.state.Group(s.Group)
	if _, resumed := v.writes(g); resumed && g.Site.Writes() && shown.OutageMS > 0 {
		about := "about"
		if shown.OutageAtLeast {
			about = "at least"
		}
		m.Application = append(m.Application, fmt.Sprintf("Writes were interrupted for %s %.1f s.", about, shown.OutageMS/1000))
	}
	switch {
	case v.isStandby(s.Group):
		m.Application = append(m.Application, "The new primary fetches what it lacks from the source.")
	case s.MayBeLost != "":
		m.Application = append(m.Application, "ACKNOWLEDGED WRITES MAY BE LOST: "+names.In(s.MayBeLost))
	case s.Policy == fsm.PolicyLossless:
		m.Application = append(m.Application, "No acknowledged write was lost.")
	}
	for _, f := range v.findings {
		blocks := f.Kind == string(finding.FailoverUnreviewed) || f.Kind == string(finding.FailoverLimited)
		if blocks && f.Group == s.Group {
			m.Do = append(m.Do, names.In(f.Text))
		}
	}
	return m
}

func (v view) ofEnd(row fsm.Incident) receiver.Message {
	took := max(time.Duration(row.Ended-row.Since), time.Second).Round(time.Second)
	m := receiver.Message{
		Event: receiver.Over, Title: row.Title, Application: v.application(row.Group), Do: []string{"Nothing."},
		Happened: []string{fmt.Sprintf("It is over. It began at %s, and took %s.", clock(row.Since), took)},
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
