package replication

import (
	"testing"

	"github.com/zerokeeper/zero/agent/mysql"
)

// R28: only a KILL with which stuck commits end is a release.
func TestReleased(t *testing.T) {
	type look struct{ waiting, acknowledged, kills, unacknowledged uint64 }
	for name, test := range map[string]struct {
		looks []look
		want  string
	}{
		"a stuck commit is killed":  {[]look{{1, 5, 0, 0}, {1, 5, 0, 0}, {0, 6, 1, 0}}, "0-1-9"},
		"another session is killed": {[]look{{1, 5, 0, 0}, {1, 5, 0, 0}, {1, 5, 1, 0}}, ""},
		"the server counts it":      {[]look{{0, 5, 0, 0}, {0, 5, 1, 1}}, "0-1-9"},
		"a replica returns":         {[]look{{1, 5, 0, 0}, {1, 5, 0, 0}, {0, 6, 0, 0}}, ""},
		"a KILL on a busy server":   {[]look{{1, 5, 0, 0}, {1, 50, 0, 0}, {1, 90, 1, 0}}, ""},
	} {
		var r Released
		for _, l := range test.looks {
			r.Look(mysql.State{GTIDBinlogPos: "0-1-9", Kills: l.kills, SemiSync: mysql.SemiSync{SourceActive: true, WaitSessions: l.waiting, Acknowledged: l.acknowledged, Unacknowledged: l.unacknowledged}})
		}
		if got := r.Report(); got != test.want {
			t.Errorf("%s: the report is %q", name, got)
		}
		if r.Told(test.want); r.Report() != "" {
			t.Errorf("%s: the report outlasts the answer", name)
		}
	}
}
