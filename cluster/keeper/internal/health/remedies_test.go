package health

import (
	"testing"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
	"github.com/zerokeeper/zero/transport/fit"
)

func TestAlign(t *testing.T) {
	for _, c := range []struct{ name, primary, want string }{
		{"sql_mode", "ANSI", "SET GLOBAL sql_mode='ANSI'"},
		{fit.TimeZone, "UTC 05:30:00, in July 05:30:00", "SET GLOBAL time_zone='+05:30'"},
		{fit.TimeZone, "UTC -03:00:00, in July -03:00:00", "SET GLOBAL time_zone='-03:00'"},
		{fit.TimeZone, "UTC 01:00:00, in July 02:00:00", ""},
		{"replicate_ignore_db", "none", "zeroctl clone start db2:3306 --force"},
		{"binlog_ignore_db", "none", ""},
	} {
		got := ""
		differences := []api.Difference{{Name: c.name, Primary: c.primary, Refuses: true}}
		for _, command := range align(finding.ReplicaDiffers.New("differs"), "db2:3306", differences).Commands {
			got += command.SQL + command.Shell
		}
		if got != c.want {
			t.Errorf("%s with %s on the primary: got %q, want %q", c.name, c.primary, got, c.want)
		}
	}
}
