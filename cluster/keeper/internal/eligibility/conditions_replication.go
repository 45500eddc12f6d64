package eligibility

import (
	"fmt"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/position"
)

// The conditions of a replica's replication.
var (
	notFollowing = when("it does not follow the primary", func(s *Server) bool {
		return s.Source != s.primaryAddress() || !s.Receiving || s.LagMS < 0
	})
	missedSwitch      = when("it does not follow the last switch yet", func(s *Server) bool { return s.Committed != s.Group.Committed })
	dropsTransactions = when("it drops the primary's transactions", func(s *Server) bool { return s.IgnoresSource })
	writable          = when("it is writable", func(s *Server) bool { return !s.ReadOnly })

	delayed   = when("it is delayed", func(s *Server) bool { return s.DelayS > 0 })
	farBehind = when("it is more than a minute behind", func(s *Server) bool { return s.LagMS > time.Minute.Milliseconds() })
	Lagging   = &Condition{summary: "it has not applied all that it received, and is delayed or was more than safe_lag behind", holds: lagging}

	catchingUp = when("it has not caught up with the primary", func(s *Server) bool {
		has := position.Read(s.Received).Union(position.Read(s.Applied))
		return s.Forgot || !has.Covers(position.Read(s.PrimaryHad))
	})

	olderSeries = when("it runs an older major version than the primary", func(s *Server) bool {
		return position.OlderSeries(s.ServerVersion, s.Primary.ServerVersion)
	})
	// A failover adds Strands with [Verdict.With], because it changes with each catch-up among the replicas.
	Strands = &Condition{summary: "another replica could not follow it, because of its purged binary logs or its newer major version"}
)

// The conditions of a replica's primary.
var (
	primaryUnknown = when("the primary's agent is silent", func(s *Server) bool { return !s.Primary.Fresh || s.Primary.Clients == nil })
	primaryClosed  = when("the primary is not known to be writable", func(s *Server) bool {
		return !s.Primary.Fresh || s.Primary.MySQL.Status != 1 || !PrimaryOpen(s.Group, &s.Primary.AgentHeartbeatRequest)
	})
	degraded = when("commits do not wait for an acknowledgement yet", func(s *Server) bool { return s.Group.Degraded.On() })
	// LeftBehind is waived by a failover under the policy available, which records the loss.
	LeftBehind = when("it may lack what the primary has written in asynchronous fallback", func(s *Server) bool { return s.Group.Degraded.Alone })
)

func lagging(s *Server) string {
	safeLag := time.Duration(s.Settings.SafeLag)
	switch {
	case s.DelayS > 0 && !s.appliedAll():
		return fmt.Sprintf("it applies %v late on purpose (MASTER_DELAY), which a failover to it ends", time.Duration(s.DelayS)*time.Second)
	case safeLag > 0 && s.lastLag() > safeLag && !s.appliedAll():
		return fmt.Sprintf("it was %v behind, more than safe_lag", s.lastLag())
	}
	return ""
}
