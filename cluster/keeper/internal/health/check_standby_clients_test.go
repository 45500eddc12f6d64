package health

import (
	"testing"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/sites"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

func TestStandbySettingsDiffer(t *testing.T) {
	for want, d := range map[string]api.Difference{
		"warning zeroctl group set g sql_mode=ANSI":    {Name: "sql_mode", Primary: "ANSI", Refuses: true},
		"note zeroctl group set g max_connections=500": {Name: "max_connections", Primary: "500"},
		"warning": {Name: "local_infile", Primary: "ON", Refuses: true},
	} {
		f := standbyDiffers(&fsm.HostGroup{Name: "g"}, sites.Differences{Settings: []api.Difference{d}}, time.Hour)[0]
		got := string(f.Severity)
		for _, command := range f.Commands {
			got += " " + command.Shell
		}
		if got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}
