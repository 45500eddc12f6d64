package replication

import (
	"fmt"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
)

var asPrimary = []api.Grant{{Primary: api.Datasource{Address: own}}}

func loadReleased(dir string) *Released {
	r := new(Released)
	r.Load(newScene(mysql.State{}).env(), dir, func() bool { return true })
	return r
}

func reportOf(r *Released) (beat api.AgentHeartbeatRequest) {
	r.Report(&beat)
	return beat
}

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
		r := loadReleased(t.TempDir())
		for _, l := range test.looks {
			r.Look(mysql.State{GTIDBinlogPos: "0-1-9", Kills: l.kills, SemiSync: mysql.SemiSync{SourceActive: true, WaitSessions: l.waiting, Acknowledged: l.acknowledged, Unacknowledged: l.unacknowledged}}, nil)
		}
		if got := reportOf(r).Released; got != test.want {
			t.Errorf("%s: the report is %q", name, got)
		}
		r.Told(reportOf(r).Released)
		if reportOf(r).Released != "" {
			t.Errorf("%s: the report outlasts the answer", name)
		}
	}
}

// R37: semi-sync that is or was off is reported, unless zero turned it off. A look follows each word of a story, and the position counts the looks.
func TestSemiSyncOff(t *testing.T) {
	for story, want := range map[string]string{
		"on open write write":                        "",
		"on open off":                                "3 and more",
		"on open off told write":                     "5 and more",
		"on open off told on write":                  "5",
		"on open off+on write write":                 "4",
		"on open+off":                                "2 and more",
		"on open agent+off+on":                       "3",
		"on open off on agent":                       "4",
		"on open off on told agent":                  "",
		"on open wait off+on+flush":                  "4",
		"on open flush":                              "",
		"on open point":                              "3",
		"on open shutdown":                           "3",
		"on open degraded off restoring write on":    "",
		"on open degraded off restoring on off":      "7 and more",
		"on open demoted off":                        "",
		"on open restart write on off on open write": "",
	} {
		dir := t.TempDir()
		r, grant := loadReleased(dir), asPrimary[0]
		s := mysql.State{Flavor: mysql.MySQL, Started: 1, ReadOnly: true, SemiSync: mysql.SemiSync{Acknowledged: 5}}
		ss := &s.SemiSync
		actions := map[string]func(){
			"on":        func() { *ss = ss.SourceOn(); ss.SourceActive = true },
			"off":       func() { ss.SourceEnabled, ss.SourceActive, ss.WaitSessions = false, false, 0; ss.SwitchOffs++ },
			"open":      func() { s.ReadOnly = false },
			"write":     func() { ss.Acknowledged++ },
			"wait":      func() { ss.WaitSessions++ },
			"flush":     func() { ss.Acknowledged, ss.SwitchOffs = 0, 0 },
			"point":     func() { ss.WaitPoint = "AFTER_COMMIT" },
			"shutdown":  func() { ss.SourceActive = false },
			"restart":   func() { s = mysql.State{Started: 2, ReadOnly: true} },
			"agent":     func() { r = loadReleased(dir) },
			"told":      func() { r.Told(reportOf(r).Released) },
			"degraded":  func() { grant.Degraded = true },
			"restoring": func() { grant.Degraded = false },
			"demoted":   func() { grant.Primary.Address = "127.0.0.1:3302" },
		}
		for i, word := range strings.Fields(story) {
			for action := range strings.SplitSeq(word, "+") {
				actions[action]()
			}
			s.GTIDBinlogPos = fmt.Sprint(i + 1)
			r.Look(s, []api.Grant{grant})
		}
		beat := reportOf(r)
		got := beat.Released
		if beat.SemiSync.StillOff {
			got += " and more"
		}
		if got != want || beat.SemiSync.WasOff != (want != "") {
			t.Errorf("%s: the report is %q with %+v, want %q", story, got, beat.SemiSync, want)
		}
	}
}
