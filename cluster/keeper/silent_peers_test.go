package keeper

import (
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/switching"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

// stubborn are waits that a test would notice.
func stubborn(w *switching.Waits) {
	stepwise(w)
	w.Role, w.Point, w.Inform, w.Repoint = time.Minute, time.Minute, time.Minute, time.Minute
}

// holding keeps a switch in the step whose order a test has blocked.
func holding(w *switching.Waits) {
	w.Role, w.Point, w.Inform, w.Repoint, w.Restore = time.Minute, time.Minute, time.Minute, time.Minute, time.Minute
}

// A proxy whose process is stopped was waited for until its lease was out. It is not
// waited for again, neither to be pointed, for which all others are held, nor to recover.
func TestStoppedProxyIsWaitedForOnce(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := world(t, 1, autoDocument("  need_vote: false\n"), tuning{config: short.config, waits: stubborn})
		silence := f.beating()
		for _, name := range []string{api.StopWritingProxyDatasource, api.SwitchProxyDatasource, api.RecoverWritingProxyDatasource, api.ProxyVoteFetch} {
			f.proxies[1].on(name, silent)
		}
		silence(f.proxies[1])
		f.kill()
		s := f.opened() // in less than the minute that each wait would take
		wantStates(t, s, wayDone...)
		if note := noteAt(s, fsm.StateRecovering); !strings.Contains(note, "1 proxies write again; not yet: proxy p2") {
			t.Errorf("the record says %q", note)
		}
	})
}

// What a switch tells replicas last is told by heartbeats as well, and the record of the
// group does not change before it is over: nobody is waited for who does not come.
func TestSwitchEndsWithoutThoseWhoDoNotCome(t *testing.T) {
	for _, test := range []struct {
		name  string
		who   int
		ended func(f *rig) api.Switch
		waits func(w *switching.Waits)
	}{
		{"an agent that is stopped", 2, func(f *rig) api.Switch {
			f.beating()(f.agents[2])
			return f.ended(f.startSwitch(1))
		}, stubborn},
		{"the old primary of a failover, which hangs", 0, func(f *rig) api.Switch {
			f.beating()
			f.kill()
			return f.opened()
		}, func(w *switching.Waits) { stubborn(w); w.Inform = 100 * time.Millisecond }},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			simnet.Bubble(t, func(t *testing.T) {
				f := world(t, 1, autoDocument(""), tuning{config: short.config, waits: test.waits})
				f.agents[test.who].on(api.FollowDatasource, silent)
				s := test.ended(f)
				wantStates(t, s, wayDone...)
				if note := noteAt(s, fsm.StateRepointing); !strings.Contains(note, "1 replicas follow") || !strings.Contains(note, f.agents[test.who].hello.Address) {
					t.Errorf("the record says %q", note)
				}
			})
		})
	}
}
