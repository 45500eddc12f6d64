package history

import (
	"slices"
	"sync/atomic"
	"time"
)

// maxSkew is how far two clocks may differ and still agree.
const maxSkew = time.Minute

// clock tells the time on which a majority of the keepers last agreed.
// Stamps never fall, so one stamp from a fast clock would suspend the age limit on every keeper.
type clock struct {
	own    func() time.Time
	agreed atomic.Pointer[reading] // nil before the first agreement
}

type reading struct {
	wall  time.Time
	taken time.Time // only its monotonic part counts
}

// now returns this keeper's time, unless the majority contradicts that time.
func (c *clock) now() time.Time {
	own := c.own()
	if r := c.agreed.Load(); r != nil {
		if agreed := r.wall.Add(time.Since(r.taken)); agreed.Sub(own).Abs() > maxSkew {
			return agreed
		}
	}
	return own
}

func (c *clock) known() bool { return c.agreed.Load() != nil }

// learn adopts the time of a majority, and reports whether the replies have such a time.
func (c *clock) learn(rs replies[report]) bool {
	var times []time.Time
	for _, r := range rs.answers() {
		times = append(times, time.Unix(0, r.Now))
	}
	slices.SortFunc(times, time.Time.Compare)
	for n := rs.majority(); len(times) >= n; times = times[1:] {
		if times[n-1].Sub(times[0]) <= maxSkew {
			c.agreed.Store(&reading{times[n-1], time.Now()})
			return true
		}
	}
	return false
}
