package view

import (
	"maps"
	"slices"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/tuning"
)

// WantedSetting returns the value that a group gives a setting.
func WantedSetting(a api.SettingsAnswer, name string) string {
	if !has(a.Values, name) {
		return tuning.Default
	}
	return a.Values[name]
}

// SettingNames names the group's settings, and those that a restart would change.
func SettingNames(a api.SettingsAnswer) []string {
	all := map[string]string{}
	maps.Copy(all, a.Values)
	for _, s := range a.Servers {
		maps.Copy(all, s.Pending)
		maps.Copy(all, s.Changed)
		maps.Copy(all, s.Failed)
	}
	return slices.Sorted(maps.Keys(all))
}

// RunningSetting returns the value with which a server runs.
func RunningSetting(s api.ServerSettings, name string) (value string, known bool) {
	for _, values := range []map[string]string{s.Running, s.Changed, s.Own} {
		if has(values, name) && s.Away == "" {
			return values[name], true
		}
	}
	return "", false
}

// SettingState says how far a setting has come on a server.
func SettingState(a api.SettingsAnswer, s api.ServerSettings, name string) string {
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

func has(values map[string]string, name string) bool {
	_, found := values[name]
	return found
}
