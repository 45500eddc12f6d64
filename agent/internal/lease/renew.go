package lease

import (
	"time"

	"github.com/zerokeeper/zero/agent/internal/rolestate"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
	clock "github.com/zerokeeper/zero/transport/lease"
)

// Holder is the agent and the server that a grant must name.
type Holder struct {
	Memory   rolestate.Memory
	Identity string // of the server
	PID      int    // of the server; 0: unknown
	Open     bool   // the server was last seen writable
	Idle     bool   // see health.Status
}

// Renew updates the lease from a keeper's answer. sent is the heartbeat's send time.
func (l *Lease) Renew(sent clock.Instant, answer api.HeartbeatAnswer, h Holder) {
	defer l.noteRenewal()
	m, open := h.Memory, false
	for _, g := range answer.Grants {
		if g.HostGroup == m.HostGroup && m.Stale(g.Stamp) {
			return // R8: a stale grant changes nothing
		}
		if !l.takeRole(g.Site, h.Open) {
			continue
		}
		if !g.Open || g.Primary.Address != m.Address || g.Primary.ServerID != "" && g.Primary.ServerID != h.Identity {
			continue
		}
		open = true
		if answer.LeaseMS <= 0 {
			continue // R1: the keeper could not prove that it leads
		}
		times := clock.For(time.Duration(min(answer.LeaseMS, clock.Longest.Milliseconds())) * time.Millisecond)
		if err := times.Validate(); err != nil {
			l.cfg.Alarms.SetWarning(finding.LeaseUnusable, "the keepers grant leases that cannot be kept: "+err.Error())
			continue
		}
		l.cfg.Alarms.SetWarning(finding.LeaseUnusable, "")
		l.Grant(sent, times, g.Stamp) // R10
		l.save(h)
	}
	if !open {
		l.Revoke() // R4
	}
}
