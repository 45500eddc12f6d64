package lease

import (
	"fmt"
	"time"
)

// outlivedFailsafe is the length of the slowest holder's failsafe lease on the fastest promiser's clock
// (inequality 2).
func (t Times) outlivedFailsafe() time.Duration {
	return time.Duration(float64(t.Failsafe)*(1+clockError)/(1-clockError)) + slack
}

// Silence is when an agent starts failsafe rounds, counted from sending its last answered heartbeat. Two rounds
// then fit before the agent must fence its server (inequality 5).
func (t Times) Silence() time.Duration { return t.Lease - t.Fence - 2*t.Round }

// Lent returns the longest lease that an agent may lend when left remains of its failsafe lease, or 0 (inequality
// 3). The borrower counts on its own clock, from sending its request. Safety requires only that the loan ends Kill
// before the lease. Lent ends it Fence before, when the server turns read-only, so that writes are held and not
// refused.
func (t Times) Lent(left time.Duration) time.Duration {
	left = min(left, t.Failsafe) - t.Fence
	if left <= 0 {
		return 0
	}
	return time.Duration(float64(left) * (1 - clockError) / (1 + clockError))
}

func (t Times) validateFailsafe() error {
	switch {
	case t.Failsafe <= 0 || t.Failsafe > t.Lease:
		return fmt.Errorf("failsafe lease of %v: want more than nothing, and at most the lease's %v", t.Failsafe, t.Lease)
	case t.Promise < t.outlivedFailsafe():
		return fmt.Errorf("failsafe lease of %v: a promise of %v is shorter than the slowest asker's lease, want %v", t.Failsafe, t.Promise, t.outlivedFailsafe())
	case t.Round <= 0 || t.Silence() < t.Beat:
		return fmt.Errorf("lease of %v: rounds of %v would begin %v after an answered heartbeat, before the next is due", t.Lease, t.Round, t.Silence())
	case t.Again <= 0 || t.Again > t.Failsafe/4:
		return fmt.Errorf("failsafe lease of %v: a round every %v, want at least four in a lease", t.Failsafe, t.Again)
	}
	return nil
}
