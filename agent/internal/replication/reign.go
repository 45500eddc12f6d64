package replication

import (
	"cmp"
	"path/filepath"
	"strings"
	"time"

	"github.com/zerokeeper/zero/agent/internal/health"
	"github.com/zerokeeper/zero/agent/internal/rolestate"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/gtid"
)

// sourceSilence is how long a replica may hear nothing before its high-water mark is stored.
const sourceSilence = time.Second

// NoteBefore stores the replica's position when m begins a reign whose primary has lost or given up that history. The replica
// keeps reporting the position, even while connected, and it must not count as received in the new reign.
//
// That happens when a reign begins under the same primary, and when the server returns to a group that was rewound without
// it. Such a server may not run yet. It acknowledges nothing until its agent has seen it, so its position can be read then.
func NoteBefore(was, m rolestate.Memory, s mysql.State) rolestate.Memory {
	position := ""
	if r := s.Replication; r != nil {
		position = cmp.Or(r.Retrieved, r.GtidIOPos)
	}
	if !m.SameReign(was) {
		m.Before = ""
		if m.Committed == was.Committed && !m.Forgot {
			m.Before = position
		}
		missed := was.Committed < m.Rewound && m.Rewound <= m.Committed && !was.Forgot && !m.Forgot && !m.IsAbandoned()
		m.MissedRewind = m.MissedRewind || missed
	}
	if m.MissedRewind && s.Reachable {
		m.Before, m.MissedRewind = position, false
	}
	return m
}

// noteRelayLog notes where a replica keeps its relay log, and whether it syncs each event before it acknowledges (R36).
func noteRelayLog(h rolestate.Host, s mysql.State) rolestate.Host {
	if !s.Reachable {
		return h
	}
	if r := s.Replication; r != nil && r.RelayFile != "" {
		dir := s.DataDir // MariaDB has no relay_log_basename unless relay_log is set
		if filepath.IsAbs(s.RelayLogBase) {
			dir = filepath.Dir(s.RelayLogBase)
		}
		h.RelayLog = filepath.Join(dir, strings.TrimSuffix(filepath.Base(r.RelayFile), filepath.Ext(r.RelayFile)))
	}
	h.Dropped = h.Dropped || h.Crashed && lostRelayLog(h, s)
	h.Syncs = s.SyncRelayLog == 1 && h.RelayLog != ""
	return h
}

// NoteReign updates the memory's reign and high-water mark from a grant (R27).
func NoteReign(m rolestate.Memory, grant api.Grant, now health.Status) rolestate.Memory {
	r := now.State.Replication
	hears := now.State.Reachable && r != nil && r.Source() == grant.Primary.Address && r.Receiving() &&
		now.SourceHeardMS <= sourceSilence.Milliseconds()
	m.Reign, m.Host = grant.Reign, noteRelayLog(m.Host, now.State)
	if now.Empty { // R42: a memory that has outlived the data may lack the last acknowledgements
		m.Forgot = true
		return m
	}
	if grant.Primary.Address == m.Address {
		m.Forgot = m.Forgot && !grant.Open // the primary has everything that its replicas received
		if grant.Open && now.State.Reachable && now.State.Leads() {
			m.Host = m.Host.Settled()
		}
		return m
	}
	if (m.Forgot || m.Host.Booted) && hears && grant.Position != "" {
		has, err1 := gtid.Parse(r.GtidIOPos)
		want, err2 := gtid.Parse(grant.Position)
		if err1 == nil && err2 == nil && has.Covers(want) {
			m.Forgot, m.Host = false, m.Host.Settled() // R36
		}
	}
	if !hears {
		m.HighWater = now.HighWater.String()
	}
	return m
}
