package replay

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/zerokeeper/zero/proxy/gate"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/lease"
)

func TestPeersWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var pokes atomic.Int32
		var p Peers
		p.AskWith(func() { pokes.Add(1) })
		for _, step := range []struct {
			name       string
			generation uint64
			others     bool
			want       time.Duration
			pokes      int32
		}{
			{"nobody replays", 1, false, 0, 0},
			{"another proxy loses a connection to the same primary", 1, true, 0, 0},
			{"it never finishes on a new primary", 2, true, headStart, 1},
			{"its head start is over", 2, true, 0, 0},
		} {
			began := time.Now()
			p.Open(gate.Primary{Address: "a:1", Generation: step.generation}, step.others)
			p.Yield(t.Context())
			if took, asked := time.Since(began), pokes.Swap(0); took != step.want || asked != step.pokes {
				t.Errorf("%s: waited %v, with %d heartbeats", step.name, took, asked)
			}
		}
	})
}

func TestPeersReportFirstAndLastLoss(t *testing.T) {
	var reports []bool
	var p Peers
	p.AskWith(func() { reports = append(reports, p.Replaying()) })
	p.join()
	p.join()
	p.leave()
	p.leave()
	if len(reports) != 2 || !reports[0] || reports[1] {
		t.Errorf("the heartbeats say %v", reports)
	}
}

func TestHoldEndsWithoutTheKeepers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var p Peers
		p.AskWith(func() {})
		began := time.Now()
		p.Follow(api.ReplayHold{ID: "a", LeftMS: 2000})
		p.Open(gate.Primary{Address: "a:1", Generation: 1}, false)
		time.AfterFunc(time.Second, func() { p.Follow(api.ReplayHold{ID: "a", LeftMS: 2000}) })
		p.Yield(t.Context())
		if took := time.Since(began); took != 3*time.Second {
			t.Errorf("waited %v", took)
		}
	})
}

func TestWhichHoldPermitsForcing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var p Peers
		p.AskWith(func() {})
		f := forcing{peers: &p, lost: lease.Now().Add(-time.Minute), used: true}
		const hour = 3_600_000
		for _, step := range []struct {
			name, id string
			coversMS int64
			want     error
		}{
			{"none", "", 0, errHoldEnded},
			{"others have written since the loss", "a", 1000, errHoldEnded},
			{"it covers the loss", "b", hour, nil},
			{"an older proxy has appeared", "b", 0, errHoldEnded},
			{"a second hold", "c", hour, errHoldEnded},
		} {
			p.Follow(api.ReplayHold{ID: step.id, LeftMS: 3000, CoversMS: step.coversMS})
			if got := f.check(); got != step.want {
				t.Errorf("%s: %v", step.name, got)
			}
		}
	})
}
