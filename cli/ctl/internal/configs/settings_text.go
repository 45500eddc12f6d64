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
	"github.com/zerokeeper/zero/cli/internal/view"
	"github.com/zerokeeper/zero/transport/api"
)

// cellWidth cuts values such as optimizer_switch, which the JSON has whole.
const cellWidth = 48

func has(values map[string]string, name string) bool {
	_, found := values[name]
	return found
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
				rows = append(rows, []any{name, settingCell(view.WantedSetting(now, name)), s.Address, runningValue(s, name), view.SettingState(now, s, name)})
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
	if value, known := view.RunningSetting(s, name); known {
		return settingCell(value)
	}
	return "-"
}
