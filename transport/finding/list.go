package finding

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/clip"
)

// The limits of what one agent reports.
const (
	maxFindings = 32
	maxText     = 2048 // bytes of a text, a remedy or a command
	maxCommands = 16
)

var kindName = regexp.MustCompile(`^[a-z][a-z0-9-]{0,63}$`)

// Bound returns an agent's findings within the limits of a heartbeat, the most severe first. Agents call it before
// they send, and keepers after they receive. A newer agent's kind passes, with the anchor of [AgentAlarm].
func Bound(reported []api.Finding) []api.Finding {
	var list []api.Finding
	for _, f := range reported {
		kind := Kind(f.Kind)
		if !kindName.MatchString(f.Kind) {
			kind = AgentAlarm
		}
		clean := kind.New("%s", cmp.Or(line(f.Text), f.Kind))
		clean.Text, clean.Remedy = line(clean.Text), cmp.Or(line(f.Remedy), clean.Remedy)
		if slices.Contains(severities, f.Severity) {
			clean.Severity = f.Severity
		}
		// A part of a command, or of a list of commands, could do harm.
		if len(f.Commands) <= maxCommands && !slices.ContainsFunc(f.Commands, malformed) {
			clean.Commands = f.Commands
		}
		list = append(list, clean)
	}
	Sort(list)
	return slices.Clone(list[:min(len(list), maxFindings)])
}

func malformed(c api.RemedyCommand) bool {
	all := c.On + c.Shell + c.SQL
	return (c.Shell == "") == (c.SQL == "") || line(all) != all
}

// line returns text as one line of valid UTF-8, cut to maxText bytes.
func line(text string) string {
	text = strings.Map(func(r rune) rune {
		if unicode.IsControl(r) {
			return ' '
		}
		return r
	}, text)
	return clip.Marked(text, maxText)
}

var severities = []api.Severity{api.SeverityCritical, api.SeverityWarning, api.SeverityNote}

// Sort puts the most severe findings first, and otherwise keeps their order.
func Sort(list []api.Finding) {
	slices.SortStableFunc(list, func(a, b api.Finding) int { return bySeverity(a.Severity, b.Severity) })
}

// Problems returns the text of each finding that is not a note.
func Problems(list []api.Finding) []string {
	return lines(list, func(f api.Finding) string { return f.Text })
}

// Lines is Problems with remedies and commands, for readers that know no findings.
func Lines(list []api.Finding) []string {
	return lines(list, func(f api.Finding) string {
		text := f.Text + ". " + f.Remedy
		for _, c := range f.Commands {
			text += " `" + c.Shell + c.SQL + "`"
		}
		return text
	})
}

func lines(list []api.Finding, word func(api.Finding) string) []string {
	all := []string{}
	for _, f := range list {
		if f.Severity != api.SeverityNote {
			all = append(all, word(f))
		}
	}
	return all
}
