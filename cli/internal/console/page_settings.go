package console

import (
	"cmp"

	"github.com/zerokeeper/zero/cli/internal/view"
	"github.com/zerokeeper/zero/transport/api"
)

// Settings is the page of what "zeroctl group set" shows.
type Settings struct {
	Group   string       `json:"group"`
	Rows    []SettingRow `json:"rows"`
	Pending bool         `json:"pending" doc:"a rolling restart would change a value"`
}

// SettingRow is one setting on one server.
type SettingRow struct {
	Name    string  `json:"name"`
	Wanted  string  `json:"wanted"`
	Server  string  `json:"server"`
	Running *string `json:"running,omitempty" doc:"absent: unknown"`
	State   string  `json:"state"`
	Refusal string  `json:"refusal,omitempty"`
}

func loadSettings(r *request) (*Settings, error) {
	g, err := r.group(r.query.Get("group"))
	if err != nil {
		return nil, err
	}
	now, err := read[api.SettingsAnswer](r, api.SettingsShow, api.SettingsRequest{HostGroup: g.Name})
	if err != nil {
		return nil, err
	}
	p := &Settings{Group: g.Name, Rows: []SettingRow{}}
	for _, name := range view.SettingNames(now) {
		for _, s := range now.Servers {
			row := SettingRow{
				Name: name, Wanted: view.WantedSetting(now, name), Server: s.Address, State: view.SettingState(now, s, name),
				Refusal: cmp.Or(s.Problem, s.Refused[name]),
			}
			if value, known := view.RunningSetting(s, name); known {
				row.Running = &value
			}
			p.Rows = append(p.Rows, row)
			p.Pending = p.Pending || len(s.Pending) > 0
		}
	}
	return p, nil
}
