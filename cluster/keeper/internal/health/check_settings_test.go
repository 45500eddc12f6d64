package health

import (
	"testing"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

func TestTheRightServerKeepsItsValues(t *testing.T) {
	ofPrimary, ofReplica := map[string]string{"sql_mode": "P"}, map[string]string{"sql_mode": "R"}
	for want, servers := range map[string][2]api.SettingsReport{
		"zeroctl group set g sql_mode=R": {{}, {Own: ofReplica}},
		"zeroctl group set g sql_mode=P": {{Own: ofPrimary}, {}},
		"SET GLOBAL sql_mode='P'":        {{}, {Changed: ofReplica}},
		"":                               {{Changed: ofPrimary}, {}},
	} {
		differences := []api.Difference{{Name: "sql_mode", Primary: "P", Candidate: "R", Refuses: true}}
		f, others := alignByGroup(finding.ReplicaDiffers.New("differs"), "g", &servers[0], &servers[1], differences)
		got := ""
		for _, command := range align(f, "db2:3306", others).Commands {
			got += command.Shell + command.SQL
		}
		if got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
