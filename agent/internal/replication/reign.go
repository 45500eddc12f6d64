package replication

import (
	"cmp"
	"time"

	"github.com/zerokeeper/zero/agent/internal/health"
	"github.com/zerokeeper/zero/agent/internal/memory"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/gtid"
)

// sourceSilence is how long a replica may hear nothing before its high-water mark is stored.
const sourceSilence = time.Second

// PositionBefore returns the replica's position when m begins a reign under the same primary. The replica keeps reporting
// that position, even while connected, although the primary has lost that history.
func PositionBefore(was, m memory.Memory, r *mysql.Replication) string {
	if r != nil && m.Committed == was.Committed && !m.Forgot {
		return cmp.Or(r.Retrieved, r.GtidIOPos)
	}
	return ""
}

// NoteReign updates the memory's reign and high-water mark from a grant (R27).
func NoteReign(m memory.Memory, grant api.Grant, now health.Status) memory.Memory {
	r := now.State.Replication
	hears := now.State.Reachable && r != nil && r.Source() == grant.Primary.Address && r.IORunning == "Yes" &&
		now.SourceHeardMS <= sourceSilence.Milliseconds()
	m.Reign = grant.Reign
	if grant.Primary.Address == m.Address {
		m.Forgot = m.Forgot && !grant.Open // the primary has everything that its replicas received
		return m
	}
	if m.Forgot && hears && grant.Position != "" {
		has, err1 := gtid.Parse(r.GtidIOPos)
		want, err2 := gtid.Parse(grant.Position)
		m.Forgot = err1 != nil || err2 != nil || !has.Covers(want)
	}
	if !hears {
		m.HighWater = now.HighWater.String()
	}
	return m
}
