package status

import (
	"slices"

	"github.com/zerokeeper/zero/cli/ctl/internal/connection"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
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
	own := keeperFindings(members)
	theirs := slices.DeleteFunc(append([]api.Finding{}, findingsOf(cluster)...), func(f api.Finding) bool { // both may miss one keeper
		return slices.ContainsFunc(own, func(o api.Finding) bool { return o.Kind == f.Kind && o.Subject == f.Subject })
	})
	list := append(theirs, own...)
	finding.Sort(list)
	return list
}

// findingsText prints the findings that need a look, then the notes.
func findingsText(t *text.Writer, list []api.Finding, all bool) {
	var urgent, notes []api.Finding
	for _, f := range list {
		if f.Severity == api.SeverityNote {
			notes = append(notes, f)
		} else {
			urgent = append(urgent, f)
		}
	}
	findingsPart(t, "NEEDS A LOOK", text.Cell{Text: "!", Style: text.Bad}, urgent, all)
	findingsPart(t, "NOTES", text.Cell{Text: "-", Style: text.Plain}, notes, all)
}

// findingsPart prints findings kind by kind, so that one cause in many groups reads as one.
func findingsPart(t *text.Writer, title string, mark text.Cell, list []api.Finding, all bool) {
	if len(list) > 0 {
		t.Title(title)
	}
	for len(list) > 0 {
		first := list[0]
		var alike, rest []api.Finding
		for _, f := range list {
			if f.Kind == first.Kind && f.Severity == first.Severity {
				alike = append(alike, f)
			} else {
				rest = append(rest, f)
			}
		}
		list = rest
		shown := alike
		if !all {
			shown = alike[:min(len(alike), findingsPerKind)]
		}
		t.Marked(text.Weak, "%s %s (%s)", first.Severity, first.Kind, first.Anchor)
		for i, f := range shown {
			t.Marked(mark.Style, "%s %s", mark.Text, printer.PlainWords(f.Text))
			if len(f.Commands) > 0 || i == len(shown)-1 || shown[i+1].Remedy != f.Remedy || len(shown[i+1].Commands) > 0 {
				remedyText(t, f)
			}
		}
		if more := len(alike) - len(shown); more > 0 {
			t.Line("  … and %d more of this kind: --all shows them", more)
		}
	}
}

// remedyText prints a remedy, and each command on a line of its own for copying.
func remedyText(t *text.Writer, f api.Finding) {
	t.Line("  %s", f.Remedy)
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
			t.Line("    # %s", place)
			where = place
		}
		t.Line("    %s", line)
	}
}
