package configs

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/tuning"
)

// cellWidth cuts values such as optimizer_switch, which the JSON has whole.
const cellWidth = 48

func has(values map[string]string, name string) bool {
	_, found := values[name]
	return found
}

func wantedValue(a api.SettingsAnswer, name string) string {
	if !has(a.Values, name) {
		return tuning.Default
	}
	return a.Values[name]
}

// allSettings names the group's settings, and those that a restart would change.
func allSettings(a api.SettingsAnswer) []string {
	all := map[string]string{}
	maps.Copy(all, a.Values)
	for _, s := range a.Servers {
		maps.Copy(all, s.Pending)
		maps.Copy(all, s.Changed)
		maps.Copy(all, s.Failed)
	}
	return slices.Sorted(maps.Keys(all))
}

// settingRefusals returns each reason against the named settings once, with its servers.
func settingRefusals(a api.SettingsAnswer, names []string) (lines []string) {
	servers := map[string][]string{}
	for _, s := range a.Servers {
		for _, name := range names {
			if why := cmp.Or(s.Problem, s.Refused[name]); why != "" && s.Away == "" && !slices.Contains(servers[why], s.Address) {
				servers[why] = append(servers[why], s.Address)
			}
		}
	}
	for _, why := range slices.Sorted(maps.Keys(servers)) {
		lines = append(lines, fmt.Sprintf("%s (on %s)", why, strings.Join(servers[why], ", ")))
	}
	return lines
}

func printSettings(a *app.App, now api.SettingsAnswer, names []string, failure error) error {
	return a.Printer.Answer(printer.Output{JSON: now, Err: failure, Text: func(t *text.Writer) {
		if len(names) == 0 {
			t.Line("Host group %s sets nothing, so each server runs with its own option files.", now.HostGroup)
			return
		}
		var rows [][]any
		for _, name := range names {
			for _, s := range now.Servers {
				rows = append(rows, []any{name, settingCell(wantedValue(now, name)), s.Address, runningValue(s, name), settingState(now, s, name)})
			}
		}
		t.Table([]string{"SETTING", "WANTED", "SERVER", "RUNNING", "STATE"}, rows)
		for _, line := range settingRefusals(now, names) {
			t.Marked(text.Bad, "Refused: %s", line)
		}
		if slices.ContainsFunc(now.Servers, func(s api.ServerSettings) bool { return len(s.Pending) > 0 }) {
			t.Line("`zeroctl group restart %s` applies what is pending.", now.HostGroup)
		}
	}})
}

func settingCell(value string) string {
	if len(value) > cellWidth {
		return value[:cellWidth] + "..."
	}
	return cmp.Or(value, `""`)
}

func runningValue(s api.ServerSettings, name string) string {
	for _, values := range []map[string]string{s.Running, s.Changed, s.Own} {
		if has(values, name) && s.Away == "" {
			return settingCell(values[name])
		}
	}
	return "-"
}

func settingState(a api.SettingsAnswer, s api.ServerSettings, name string) string {
	wanted, isNumber := tuning.Number(a.Values[name])
	running, runsNumber := tuning.Number(s.Running[name])
	same := tuning.Same(name, a.Values[name], s.Running[name])
	switch {
	case s.Away != "":
		return "later: " + s.Away
	case s.Problem != "" || has(s.Refused, name):
		return "refused"
	case has(s.Failed, name):
		return "taken back: the server did not start"
	case !s.Done:
		return "not applied yet"
	case has(s.Pending, name):
		return "pending restart"
	case has(s.Changed, name):
		return "changed by SET GLOBAL"
	case !same && slices.ContainsFunc(a.Servers, func(other api.ServerSettings) bool { return has(other.Failed, name) }):
		return "held back: another server did not start"
	case isNumber && runsNumber && wanted != running:
		return "applied, and adjusted by the server"
	}
	return "applied"
}
