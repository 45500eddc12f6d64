package agent

import (
	"context"
	"net"
	"slices"
	"time"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
)

// absenter is a database that knows which replicas are connected to it.
type absenter interface {
	Absent(ctx context.Context, id, host string, cut bool) (upTo string, absent bool, err error)
}

// lost tracks, on a primary, the replicas whose agents are lost. Agent.mu guards it.
type lost struct {
	cut    map[string]bool   // replicas whose connections were killed once
	absent map[string]string // disconnected replicas, with the last position each may have acknowledged
	failed map[string]bool   // replicas whose check failed; logged once
}

// seeToLost checks which replicas without an agent are connected to this primary (R20). It kills each connection once,
// because the host may be gone; a live replica reconnects. An unrecorded replica is disconnected every time.
func (a *Agent) seeToLost(ctx context.Context, grant api.Grant) {
	db, ok := a.db.(absenter)
	if !ok {
		return
	}
	a.mu.Lock()
	before := a.lost
	a.mu.Unlock()
	now := lost{cut: map[string]bool{}, absent: map[string]string{}, failed: map[string]bool{}}
	for _, r := range grant.Lost {
		host, _, err := net.SplitHostPort(r.Address)
		if err != nil || r.ServerID == "" {
			continue // the replica cannot be identified
		}
		upTo, absent, err := db.Absent(ctx, r.ServerID, host, !before.cut[r.Address] || !slices.Contains(grant.ReplicaSet, r.Address))
		switch {
		case err != nil:
			if !before.failed[r.Address] {
				a.log.Warn("whether a replica is connected is not known", "datasource", r.Address, "error", err)
			}
			now.cut[r.Address], now.failed[r.Address] = before.cut[r.Address], true
			continue
		case absent:
			now.absent[r.Address] = upTo
		}
		now.cut[r.Address] = true
	}
	a.mu.Lock()
	a.lost = now
	a.mu.Unlock()
}

// loseNobody clears a former primary's findings, which do not apply to the next reign.
func (a *Agent) loseNobody() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.lost = lost{}
}

// cutOffAfter is the keepers' silence after which a replica counts as cut off. The keepers wait at least twice as long
// before dropping a replica from the record.
const cutOffAfter = 2500 * time.Millisecond

// cutOff reports whether a replica has lost both its source and the keepers. The keepers may drop such a replica, so it
// must not acknowledge after reconnecting (R20). A replica with a live promise is exempt, because the primary relies on
// it.
func (a *Agent) cutOff(s mysql.State) bool {
	return a.contact.Silence() > cutOffAfter && s.Replication != nil && s.Replication.IORunning != "Yes" && a.promises.alive() == 0
}
