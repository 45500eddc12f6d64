package distance

import (
	"slices"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/fault"
	"github.com/zerokeeper/zero/jepsen/fleet/load"
	"github.com/zerokeeper/zero/jepsen/fleet/stage"
	"github.com/zerokeeper/zero/transport/api"
)

func TestSwitchoverRoundTrips(t *testing.T)      { countRoundTrips(t, "") }
func TestMySQLSwitchoverRoundTrips(t *testing.T) { countRoundTrips(t, api.FlavorMySQL) }

func allApart(roundTrip time.Duration) links {
	return func(_, _ int) fault.Rule { return fault.Rule{Delay: roundTrip / 2} }
}

// countRoundTrips takes the clients' median pause in three switchovers, at each of two delays. Their difference leaves out
// the time of disks and processors.
func countRoundTrips(t *testing.T, flavor string) {
	const far, near = 100 * time.Millisecond, 20 * time.Millisecond
	const most = 25 // a replica that connects during the hold would exceed this
	s := newScene(t, flavor, allApart(far))
	l, began, primary := s.write(t), time.Now(), 0
	median := func(roundTrip time.Duration) time.Duration {
		shape(t, s.Fleet, allApart(roundTrip))
		var pauses []time.Duration
		for range 3 {
			awaitWrites(t, l, 10)
			asked := time.Now()
			primary = (primary + 1) % len(s.Servers)
			record, err := s.Fleet.Switch(t.Context(), stage.Group, primary, "measured")
			succeeds(t, err)
			awaitWrites(t, l, 10)
			pause := l.Gap(load.Span{From: asked, To: time.Now()})
			t.Logf("at %v: clients paused for %v, and the record says %.0f ms", roundTrip, pause.Round(time.Millisecond), record.BlackoutMS)
			if unreported := pause - time.Duration(record.BlackoutMS)*time.Millisecond; unreported > 8*far {
				t.Errorf("the record leaves out %v: %+v", unreported, record.Steps)
			}
			pauses = append(pauses, pause)
		}
		slices.Sort(pauses)
		return pauses[1]
	}
	slow := median(far)
	trips := float64(slow-median(near)) / float64(far-near)
	t.Logf("a switchover pauses writes for %.0f round trips", trips)
	if trips > most {
		t.Errorf("want at most %d round trips", most)
	}
	for _, failure := range l.Failures(load.Span{From: began, To: time.Now()}) {
		t.Errorf("a write failed: %v", failure.Err)
	}
}
