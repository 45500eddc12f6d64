package tasks

import (
	"strings"
	"testing"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/gtid"
)

// rolling is the night's group, with the server x out of zero's hands.
func rolling(v view) restartView { return restartView{v, map[string]string{"x": fsm.ApartHandsOff}} }

func canRestart(s *server) { s.Tasks.CanRestart = true }

func TestMayRestart(t *testing.T) {
	able := on("abc", canRestart)
	observer := func(v *view) { v.group.Recorded = v.group.Recorded[:1] }
	busy := func(kind string) func(*server) {
		return func(s *server) { s.Tasks.Reports = []api.TaskReport{{ID: "t", Kind: kind, State: api.TaskRunning}} }
	}
	decide(t, func(v view) (string, error) { return "", rolling(v).mayRestart("b", false) }, []decision{
		{"all is well", able, ""},
		{"old agent", all(), "too old"},
		{"no start command", on("b", func(s *server) { s.Tasks.CanClone = false }), "--clone-start-command"},
		{"primary", all(able, func(v *view) { v.group.Writable = 1 }), "is the primary"},
		{"switch", all(able, switching), "is open"},
		{"dead primary", all(able, on("a", dead)), "a does not answer"},
		{"silent replica", all(able, on("c", silent)), "c is silent"},
		{"stopped replica", all(able, on("c", func(s *server) { s.LagMS = -1 })), "c does not replicate"},
		{"joining replica", all(able, observer), "c is not a semi-sync replica"},
		{"another restart", all(able, on("c", busy(api.TaskRestart))), "a restart of c"},
		{"backup", all(able, on("b", busy(api.TaskBackup))), "a backup of b"},
	})
	r := rolling(night(able, observer))
	r.apart["c"] = fsm.ApartObserver
	if err := r.mayRestart("b", false); err == nil || !strings.Contains(err.Error(), "writes wait") {
		t.Errorf("the last replica that acknowledges: %v", err)
	}
	for address, allowLast := range map[string]bool{"b": true, "c": false} {
		if err := r.mayRestart(address, allowLast); err != nil {
			t.Errorf("%s beside an observer: %v", address, err)
		}
	}
	if err := r.mayRestart("x", true); err == nil {
		t.Error("a server that is out of zero's hands may restart")
	}
}

func TestRestartedReplicaCatchesUp(t *testing.T) {
	reach, err := gtid.Parse("0-1-9")
	if err != nil {
		t.Fatal(err)
	}
	r := rolling(night(on("c", func(s *server) { s.Applied = "0-1-10" })))
	if b, c := r.unsettled("b", reach), r.unsettled("c", reach); b == "" || c != "" {
		t.Errorf("behind: %q; ahead: %q", b, c)
	}
}
