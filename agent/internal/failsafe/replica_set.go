package failsafe

import (
	"strings"
	"time"

	"github.com/zerokeeper/zero/agent/internal/rolestate"
	clock "github.com/zerokeeper/zero/transport/lease"
)

// BlockRounds blocks new rounds while the caller writes the memory (R17).
func (f *Failsafe) BlockRounds() (done func()) {
	f.set.Lock()
	return f.set.Unlock
}

// TakeSet copies the recorded replica set into a primary's memory, which is stored before it is reported (R16, R17). It
// keeps the old set while a round or a lease relies on that.
func (f *Failsafe) TakeSet(m *rolestate.Memory, set []string, version uint64) {
	if f.quiet() == 0 {
		m.ReplicaSet, m.ReplicaVersion = strings.Join(set, ","), version
	}
}

// quiet returns the time until no round or lease relies on the stored replica set, including the previous process's
// leases. At 0 the set may be replaced (R17).
func (f *Failsafe) quiet() time.Duration {
	f.mu.Lock()
	defer f.mu.Unlock()
	return max(0, clock.Until(max(f.asking, f.until, f.lent, f.before)))
}
