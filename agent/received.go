package agent

import (
	"context"

	"github.com/zerokeeper/zero/agent/internal/convert"
	"github.com/zerokeeper/zero/agent/internal/memory"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
)

// hadBefore returns the replica's position when a reign begins under the same primary. The replica keeps reporting that
// position, even while connected, although the primary has lost that history.
func hadBefore(was, m memory.Memory, r *mysql.Replication) string {
	if r != nil && m.Committed == was.Committed && !m.Forgot {
		return r.GtidIOPos
	}
	return ""
}

// reconnect drops the connection to a primary whose history was deleted, because that connection stays open and silent.
// The level then follows again, and the primary checks the position. Otherwise a replica that needs a rebuild would
// seem the best failover candidate.
func (a *Agent) reconnect(ctx context.Context) error {
	defer a.server.Recheck()
	a.log.Info("connecting to the primary again: a reign began, and its history may be another", "had", a.memory.Get().Before)
	_, err := a.db.StopReceiving(ctx)
	return convert.Error(err)
}

// inReign updates the memory's reign and high-water mark from a grant.
func (a *Agent) inReign(m memory.Memory, grant api.Grant) memory.Memory {
	a.mu.Lock()
	defer a.mu.Unlock()
	r := a.server.State().Replication
	hears := a.server.State().Reachable && r != nil && r.Source() == grant.Primary.Address && r.IORunning == "Yes" && a.server.Status().SourceHeardMS <= silence.Milliseconds()
	m.Reign = grant.Reign
	if grant.Primary.Address == m.Address {
		m.Forgot = m.Forgot && !grant.Open // the primary has everything that its replicas received
		return m
	}
	if m.Forgot && hears && grant.Position != "" {
		has, err1 := mysql.ParseGTIDPos(r.GtidIOPos)
		want, err2 := mysql.ParseGTIDPos(grant.Position)
		m.Forgot = err1 != nil || err2 != nil || !has.Covers(want)
	}
	if !hears {
		m.HighWater = a.memory.HighWater().String()
	}
	return m
}
