package eligibility

import (
	"cmp"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/position"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// Report is the last heartbeat of a server's agent.
type Report struct {
	api.AgentHeartbeatRequest
	Heard bool // this leader has had a heartbeat; otherwise the request is empty
	Fresh bool // the heartbeat is younger than a lease
}

// Probe is what one proxy's last heartbeat says about its logins to a group's servers.
type Probe struct {
	Proxy string
	api.Probe
}

// Server is what the leading keeper knows about one server of a host group.
type Server struct {
	Address string
	Report

	// From the keepers' state.
	Group      *fsm.HostGroup
	Settings   fsm.Settings     // the group's, or those that a running switch began with
	Apart      string           // see [fsm.State.Apart]
	Near       bool             // it is known to be in the primary's zone
	Drift      string           // see [fsm.Drift]
	Uncompared bool             // see [fsm.Uncompared]
	Compared   fsm.Verification // the group's comparisons of rows

	Primary Report

	// The choice of a donor lacks the following, because a feature sees neither proxies nor earlier heartbeats.
	PrimaryHad string            // the primary's position a heartbeat ago; its newest is always ahead of a busy replica's
	SetViews   []*api.ClientView // of the replicas in the semi-sync set; nil where unknown
	Probes     func() []Probe    // a function, because the answer to each proxy's heartbeat must not look at all other proxies
	StallLimit time.Duration     // how long commits may stand still before that counts
	RoundTrip  time.Duration     // between it and the primary; 0: unknown
	RoundTrips []time.Duration   // the same for each replica of the group

	// AwaitsRetry says that it has just started, and that another agent's last attempt to reach it has failed.
	AwaitsRetry bool

	stopped *relayLog // see Stopped
}

type relayLog struct{ received, applied string }

// Stopped takes the agent's answer to a failover's order to stop receiving, which is newer than any heartbeat.
func (s *Server) Stopped(answer api.AgentState, received, applied string) {
	s.stopped = &relayLog{received, applied}
	s.Fresh = true
	s.Dead = answer.Dead
	s.Unfit = answer.Unfit
}

func (s *Server) primaryAddress() string { return s.Group.Primary() }

func (s *Server) isMember() bool { return s.Group.Replica(s.Address) == fsm.ReplicaMember }

func (s *Server) probes() []Probe {
	if s.Probes == nil {
		return nil
	}
	return s.Probes()
}

func (s *Server) commitsStandStill() bool {
	return time.Duration(s.StalledMS)*time.Millisecond > s.StallLimit
}

// lastLag is negative when the lag was never known.
func (s *Server) lastLag() time.Duration {
	if !s.Heard || s.LastLagMS < 0 {
		return -1
	}
	return time.Duration(s.LastLagMS) * time.Millisecond
}

// appliedAll reports whether the replica has applied everything that it received.
func (s *Server) appliedAll() bool {
	received, applied := cmp.Or(s.Received, s.Applied), s.Applied // Gtid_IO_Pos is empty after a restart
	if s.stopped != nil {
		received, applied = s.stopped.received, s.stopped.applied
	}
	return position.Required(applied).Covers(position.Required(received))
}
