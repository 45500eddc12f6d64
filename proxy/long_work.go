package proxy

import (
	"time"

	"github.com/zerokeeper/zero/proxy/gate"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/lease"
)

// tolerate takes from a keeper's grant which work may wait for the next lease (R12d). A lent lease changes nothing in that.
func (g *group) tolerate(grant api.Grant) {
	upTo := gate.UseLocks
	switch {
	case grant.PauseMS <= 0:
		upTo = gate.UseNothing
	case grant.PauseWrites:
		upTo = gate.UseWrites
	}
	g.pauses.Store(upTo != gate.UseNothing)
	g.gate.Tolerate(upTo, time.Duration(min(grant.PauseMS, lease.Longest.Milliseconds()))*time.Millisecond)
}

// awaitsGrant reports whether a failover has severed the current primary. After a rollback that server may be down or still
// read-only, so the rest of the lease does not count, and the keepers open the group once the server is writable.
func (g *group) awaitsGrant() bool {
	severed, at := g.gate.Severed()
	current, open, _ := g.gate.Current()
	return g.pauses.Load() && !open && at != 0 && severed.Same(current)
}
