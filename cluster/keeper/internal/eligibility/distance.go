package eligibility

import (
	"slices"
	"time"

	"github.com/zerokeeper/zero/transport/api"
)

// sameSite covers the round-trip times between the zones of one site.
const sameSite = 5 * time.Millisecond

// tier ranks a round-trip time among others; 0 is the nearest. A tier reaches from its nearest server to twice that time
// plus sameSite. A time of 0 is unknown, which counts against no server.
func tier(roundTrip time.Duration, among []time.Duration) int {
	n := -1
	var reach time.Duration
	for _, other := range slices.Sorted(slices.Values(among)) {
		if other > reach && other <= roundTrip {
			n, reach = n+1, 2*other+sameSite
		}
	}
	return max(n, 0)
}

// ReadTiers ranks the read servers of one proxy's report by their distance from it. Weights that differ are the operator's
// own ranking, so all servers then have tier 0.
func ReadTiers(reported []api.ReadServer) map[string]int {
	times := make([]time.Duration, len(reported))
	for i, s := range reported {
		if s.Weight != reported[0].Weight {
			return nil
		}
		times[i] = time.Duration(s.RoundTripUS) * time.Microsecond
	}
	tiers := make(map[string]int, len(reported))
	for i, s := range reported {
		tiers[s.Address] = tier(times[i], times)
	}
	return tiers
}

// Nearest returns the first of the servers in the nearest tier, or "" if there are none.
func Nearest(addresses []string, roundTrip func(address string) time.Duration) string {
	times := make([]time.Duration, len(addresses))
	for i, address := range addresses {
		times[i] = roundTrip(address)
	}
	for i, address := range addresses {
		if tier(times[i], times) == 0 {
			return address
		}
	}
	return ""
}
