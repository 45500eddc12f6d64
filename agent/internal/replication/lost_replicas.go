package replication

import (
	"context"
	"net"
	"slices"
	"time"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
)

// ReplicaDatabase is a database that knows which replicas are connected to it.
type ReplicaDatabase interface {
	Absent(ctx context.Context, id, host string, cut bool) (upTo string, absent bool, err error)
}

// lost tracks, on a primary, the replicas whose agents are lost.
type lost struct {
	cut    map[string]bool   // replicas whose connections were killed once
	absent map[string]string // disconnected replicas, with the last position each may have acknowledged
	failed map[string]bool   // replicas whose check failed; logged once
}

// checkLost checks which replicas without an agent are connected to this primary (R20). It kills each connection once,
// because the host may be gone; a live replica reconnects. A replica that is unrecorded, or whose disk is full, is
// disconnected every time.
func (ss *SemiSync) checkLost(ctx context.Context, grant api.Grant) {
	if ss.Replicas == nil {
		return
	}
	before := ss.lost
	now := lost{cut: map[string]bool{}, absent: map[string]string{}, failed: map[string]bool{}}
	for _, r := range grant.Lost {
		host, _, err := net.SplitHostPort(r.Address)
		if err != nil || r.ServerID == "" {
			continue // the replica cannot be identified
		}
		everyTime := !slices.Contains(grant.ReplicaSet, r.Address) || slices.Contains(grant.Full, r.Address)
		upTo, absent, err := ss.Replicas.Absent(ctx, r.ServerID, host, everyTime || !before.cut[r.Address])
		switch {
		case err != nil:
			if !before.failed[r.Address] {
				ss.Log.Warn("whether a replica is connected is not known", "datasource", r.Address, "error", err)
			}
			now.cut[r.Address], now.failed[r.Address] = before.cut[r.Address], true
			continue
		case absent:
			now.absent[r.Address] = upTo
		}
		now.cut[r.Address] = true
	}
	ss.mu.Lock()
	ss.lost = now
	ss.mu.Unlock()
}

// forgetLost clears a former primary's findings, which do not apply to the next reign.
func (ss *SemiSync) forgetLost() {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	ss.lost = lost{}
}

// cutOffAfter is the keepers' silence after which a replica counts as cut off. The keepers wait at least twice as long
// before dropping a replica from the record.
const cutOffAfter = 2500 * time.Millisecond

// cutOff reports whether a replica has lost both its source and the keepers. The keepers may drop such a replica, so it
// must not acknowledge after reconnecting (R20). A replica with a live promise is exempt, because the primary relies on
// it.
func (ss *SemiSync) cutOff(s mysql.State) bool {
	return ss.Keepers.Silence() > cutOffAfter && s.Replication != nil && !s.Replication.Receiving() && ss.Promised() == 0
}
