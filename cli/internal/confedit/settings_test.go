package confedit

import (
	"strings"
	"testing"

	"github.com/zerokeeper/zero/transport/conf"
	"github.com/zerokeeper/zero/transport/tuning"
)

func TestDeclaredSettingsKeepAnOperatorsChanges(t *testing.T) {
	type set = map[string]string
	const first = "basic:\n  config_name: c\n  user: u\n  password: ${env:P}\nhost_groups:\n  - name: g\n    write: a:1, b:1\n"
	text := first
	for i, step := range []struct {
		edit Edit
		want string
	}{
		{DeclareSettings("g", set{"back_log": "1", "sql_mode": ""}), "back_log=1 sql_mode="},
		{SetSettings("g", set{"back_log": "2", "time_zone": "+02:00"}), "back_log=2 sql_mode= time_zone=+02:00"},
		{DeclareSettings("g", set{"back_log": "1", "sql_mode": ""}), "back_log=2 sql_mode= time_zone=+02:00"},
		{DeclareSettings("g", set{"back_log": "1"}), "back_log=2 time_zone=+02:00"},
		{DeclareSettings("g", set{"back_log": "3"}), "back_log=3 time_zone=+02:00"},
		{DeclareSettings("g", nil), "time_zone=+02:00"},
		{SetSettings("g", set{"time_zone": tuning.Default}), ""},
	} {
		var err error
		if text, err = step.edit(text); err != nil {
			t.Fatal(i, err)
		}
		c, err := conf.Parse([]byte(text), conf.Options{})
		if err != nil || strings.Join(tuning.Pairs(c.HostGroups[0].Settings), " ") != step.want {
			t.Fatalf("step %d: %v: want %q in\n%s", i, err, step.want, text)
		}
	}
	if text != first {
		t.Errorf("something stays:\n%s", text)
	}
}
