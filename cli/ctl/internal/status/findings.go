package status

import (
	"slices"
	"strings"

	"github.com/zerokeeper/zero/cli/ctl/internal/connection"
	"github.com/zerokeeper/zero/cli/ctl/internal/lists"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/cli/internal/view"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

// findingsPerKind is how many findings of one kind status prints without --all.
const findingsPerKind = 10

// findingsOf returns the findings in a cluster view. An older keeper sends only lines.
func findingsOf(cluster *api.ClusterViewAnswer) []api.Finding {
	list := slices.Clone(cluster.Findings)
	if len(list) == 0 {
		for _, line := range cluster.Problems {
			list = append(list, finding.KeeperProblem.About(finding.Cluster, "%s", line))
		}
	}
	return list
}

// FleetFindings returns the keepers' findings and what zeroctl saw of the keepers itself, the most severe first.
func FleetFindings(cluster *api.ClusterViewAnswer, members []connection.Member) []api.Finding {
	own := adopt(keeperFindings(members), cluster.Findings, members)
	theirs := slices.DeleteFunc(append([]api.Finding{}, findingsOf(cluster)...), func(f api.Finding) bool { // both may miss one keeper
		return slices.ContainsFunc(own, func(o api.Finding) bool { return o.Kind == f.Kind && o.Subject == f.Subject })
	})
	list := append(theirs, own...)
	finding.Sort(list)
	return list
}

// adopt puts what zeroctl saw of a keeper into the incident that the leader has for it.
func adopt(own, theirs []api.Finding, members []connection.Member) []api.Finding {
	for i, f := range own {
		if f.Kind != string(finding.KeeperUnreachable) && f.Kind != string(finding.KeeperNotReady) {
			continue
		}
		for _, t := range theirs {
			stopped := func(m connection.Member) bool { return m.Name == f.Subject && slices.Contains(t.Peers, m.Address) }
			if t.Kind == f.Kind && t.Subject == f.Subject {
				t.Text = f.Text
				own[i] = t
				break
			}
			if t.Kind == string(finding.AnnouncedWork) && slices.ContainsFunc(members, stopped) {
				own[i] = finding.Announced(f, t.Deadline)
				own[i].Incident, own[i].Consequence = t.Incident, true
			}
		}
	}
	return own
}

// tally counts the incidents that need a look.
func tally(list []api.Finding) (critical, warnings int) {
	return view.Tally(lists.Map(finding.Incidents(list), func(in finding.Incident) api.Finding { return api.Finding{Severity: in.Severity} }))
}

// findingsText prints the incidents that need a look, then the notes.
func findingsText(t *text.Writer, list []api.Finding, all bool) {
	var urgent, notes []finding.Incident
	for _, in := range finding.Incidents(list) {
		if in.Severity == api.SeverityNote {
			notes = append(notes, in)
		} else {
			urgent = append(urgent, in)
		}
	}
	findingsPart(t, "NEEDS A LOOK", text.Cell{Text: "!", Style: text.Bad}, urgent, all)
	findingsPart(t, "NOTES", text.Cell{Text: "-", Style: text.Plain}, notes, all)
}

// findingsPart prints incidents by the kind of their cause, so that one cause in many groups reads as one.
func findingsPart(t *text.Writer, title string, mark text.Cell, list []finding.Incident, all bool) {
	if len(list) > 0 {
		t.Title(title)
	}
	for len(list) > 0 {
		first := list[0]
		var alike, rest []finding.Incident
		for _, in := range list {
			if in.Cause.Kind == first.Cause.Kind && in.Severity == first.Severity {
				alike = append(alike, in)
			} else {
				rest = append(rest, in)
			}
		}
		list = rest
		shown := alike
		if !all {
			shown = alike[:min(len(alike), findingsPerKind)]
		}
		t.Marked(text.Weak, "%s %s (%s)", first.Severity, first.Cause.Kind, first.Cause.Anchor)
		for i, in := range shown {
			t.Marked(mark.Style, "%s %s", mark.Text, printer.PlainWords(in.Cause.Text))
			if i == len(shown)-1 || !view.ShareRemedy(in, shown[i+1]) {
				remedyText(t, "", in.Cause)
			}
			consequencesText(t, in.Consequences, all)
		}
		if more := len(alike) - len(shown); more > 0 {
			t.Line("  … and %d more of this kind: --all shows them", more)
		}
	}
}

// consequencesText prints a line for each consequence, and one for all that announced work explains.
func consequencesText(t *text.Writer, list []api.Finding, all bool) {
	var expected []string
	for _, f := range list {
		if f.Unannounced != "" && !all {
			expected = append(expected, f.Kind)
			continue
		}
		t.Line("  + %s %s: %s", f.Severity, f.Kind, printer.PlainWords(f.Text))
		if all || view.OwnRemedy(f) {
			remedyText(t, "  ", f)
		}
	}
	if len(expected) > 0 {
		slices.Sort(expected)
		t.Line("  + expected meanwhile: %s", strings.Join(slices.Compact(expected), ", "))
	}
}

// remedyText prints a remedy, and each command on a line of its own for copying.
func remedyText(t *text.Writer, indent string, f api.Finding) {
	t.Line("%s  %s", indent, f.Remedy)
	where := ""
	for _, c := range f.Commands {
		line, place := c.Shell, "wherever zeroctl runs"
		switch {
		case c.SQL != "":
			line, place = c.SQL+";", "in SQL on "+c.On
		case c.On != "":
			place = "on the host of " + c.On
		}
		if place != where && (c.On != "" || where != "") {
			t.Line("%s    # %s", indent, place)
			where = place
		}
		t.Command(indent + "    " + line)
	}
}
