package eligibility

import (
	"testing"
	"time"

	"github.com/zerokeeper/zero/transport/api"
)

func TestReadTiers(t *testing.T) {
	for name, c := range map[string]struct {
		us     [3]int64
		weight int // of the last server
		want   [3]int
	}{
		"the proxy's host and two zones": {[3]int64{20, 900, 4000}, 1, [3]int{0, 0, 0}},
		"one far server":                 {[3]int64{20, 80_000, 2000}, 1, [3]int{0, 1, 0}},
		"a far proxy":                    {[3]int64{70_000, 95_000, 80_000}, 1, [3]int{0, 0, 0}},
		"three sites":                    {[3]int64{100_000, 500, 20_000}, 1, [3]int{2, 0, 1}},
		"not measured":                   {[3]int64{0, 80_000, 0}, 1, [3]int{0, 0, 0}},
		"the operator's weights":         {[3]int64{20, 900, 80_000}, 3, [3]int{0, 0, 0}},
	} {
		tiers := ReadTiers([]api.ReadServer{
			{Address: "a", Weight: 1, RoundTripUS: c.us[0]}, {Address: "b", Weight: 1, RoundTripUS: c.us[1]}, {Address: "c", Weight: c.weight, RoundTripUS: c.us[2]},
		})
		if got := [3]int{tiers["a"], tiers["b"], tiers["c"]}; got != c.want {
			t.Errorf("%s: tiers %v, want %v", name, got, c.want)
		}
	}
}

func TestDistanceRanksBelowRulesAndPreferences(t *testing.T) {
	times := []time.Duration{time.Millisecond, 80 * time.Millisecond}
	for name, c := range map[string]struct {
		change  func(near, far *Server)
		farWins bool
	}{
		"nothing else differs":       {func(_, _ *Server) {}, false},
		"the near one lags a little": {func(near, _ *Server) { near.LastLagMS = 500 }, false},
		"the near one has drifted":   {func(near, _ *Server) { near.Drift = "t differs" }, true},
		"another is preferred":       {func(near, _ *Server) { near.Settings.Prefer = []string{"c"} }, true},
		"the far one is in the zone": {func(_, far *Server) { far.Near = true }, true},
	} {
		near, far := sound(), sound()
		near.RoundTrip, near.RoundTrips = times[0], times
		far.RoundTrip, far.RoundTrips = times[1], times
		c.change(near, far)
		for _, duty := range []Duty{Failover, Switchover} {
			if order := Compare(Judge(duty, near), Judge(duty, far)); order == 0 || (order > 0) != c.farWins {
				t.Errorf("%s, duty %d: the order is %d", name, duty, order)
			}
		}
	}
}
