package eligibility

import (
	"slices"

	"github.com/zerokeeper/zero/fsm"
)

// The conditions of a server's process and agent.
var (
	agentSilent = when("its agent is silent", func(s *Server) bool { return !s.Fresh }).alsoOfPrimary()
	// Such an agent forgets a removed filter.
	oldAgent = when("its agent is too old", func(s *Server) bool { return !s.KnowsFlavor })
	Stopping = when("it is being stopped", func(s *Server) bool { return s.Stopping != "" }).alsoOfPrimary()
	empty    = when("it is empty", func(s *Server) bool { return s.Empty }).alsoOfPrimary() // R42

	unfit        = &Condition{summary: "its agent finds it unfit, as during a clone or a restart", private: true, holds: func(s *Server) string { return s.Unfit }}
	needsRebuild = &Condition{summary: "it needs a rebuild", private: true, holds: func(s *Server) string { return s.Tasks.Rebuild }}
	// No switch weighs an alarm, because every replica of a dead primary has one.
	alarmed = when("its agent has an alarm", func(s *Server) bool { return s.Alarm != "" })

	down = &Condition{summary: "its server is dead, or gives no position", primaryToo: true, holds: func(s *Server) string {
		if s.Dead {
			return "its server is dead"
		}
		return textIf(s.stopped == nil && s.MySQL.Status == 0 && s.Received == "", "its server does not answer")
	}}
	unresponsive = when("it does not answer its agent", func(s *Server) bool { return s.MySQL.Status != 1 || s.HungMS > 0 }).alsoOfPrimary()
	// Volumes of equal size often fill up together, so the replica of a stalled primary may be stalled too.
	Stalled = when("its own commits stand still", func(s *Server) bool { return s.stopped == nil && s.commitsStandStill() }).alsoOfPrimary()
	// A failover that has fenced the primary goes on, because this replica may be the only one with an acknowledged write.
	stalledInFailover = when("its own commits stand still while a failover is under way", func(s *Server) bool {
		return s.stopped != nil && s.commitsStandStill()
	})
)

// The conditions of a server's place in its group.
var (
	isPrimary        = when("it is the primary", func(s *Server) bool { return s.Address == s.primaryAddress() }).alsoOfPrimary()
	restartedPrimary = when("it is a primary that was restarted, and may lack what its replicas have", func(s *Server) bool { // R29
		return s.Address == s.primaryAddress() && s.Restart != nil
	}).alsoOfPrimary()

	inMaintenance = &Condition{summary: "it is in maintenance mode", holds: func(s *Server) string {
		return textIf(s.Apart == fsm.ApartHandsOff, fsm.WhyApart(fsm.ApartHandsOff))
	}}
	abandoned       = when("it has the history that an in-place PITR gave up", func(s *Server) bool { return s.Apart == fsm.ApartAbandoned }) // R31
	Observer        = when("it is a read replica", func(s *Server) bool { return s.Apart == fsm.ApartObserver })
	delayedObserver = when("it is a delayed read replica", func(s *Server) bool { return s.Apart == fsm.ApartObserver && s.DelayS > 0 })
	InNever         = when("it is in never", func(s *Server) bool { return slices.Contains(s.Settings.Never, s.Address) })
	zoneUnknown     = when("cross_zone_ack is on, and its zone or the primary's is unknown", func(s *Server) bool {
		return s.Apart == fsm.ApartZone && !s.Near && s.Group.Replica(s.Address) == ""
	})

	NotMember        = when("it is no member of the semi-sync set", func(s *Server) bool { return !s.isMember() }) // R17
	awaitsMembership = when("it should be a member of the semi-sync set, and is none", func(s *Server) bool { return !s.isMember() && s.Apart == "" })
)
