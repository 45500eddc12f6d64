package model

// This file models a primary whose read_only=1 is still pending when its lease ends (R43). Its clients are direct ones, so no
// proxy withholds an OK. A failover trusts the lease's end, and asks the replicas as the group's policy demands (R19).
// Whoever turns semi-sync off or attaches a stranger is slower than the agent's next look, as in R28 and R37.

var pendingGuards = []string{
	"PendingIsSeen",      // the agent has seen the statement wait in the server
	"PendingUnconfirmed", // the keepers get no position from such a server, and stop the replicas
	"AvailableKills",     // under the policy available a failover leaves replicas receiving
	"DegradedKills",      // a degraded group's commits wait for nobody
	"AloneKills",         // and neither do those of a primary that writes alone
	"StrangerKills",      // no failover stops a stranger
	"SemiSyncOffKills",   // commits no longer wait
	"LapseKills",         // a statement that has failed blocks no write
	"GuardKills",         // a dead agent looks at nothing, and its statement ends with its connection
	"LaterKills",         // a replaced primary's commits would wait for ever
	"RenewalSpares",      // a gap alone kills nothing
	"FailoverSpares",     // and neither does a lossless failover before its commit
	"StallSpares",        // nor a disk that stands still
}

const pendingWrites = 2

type pendingGroup uint8

const (
	groupLossless pendingGroup = iota
	groupAvailable
	groupDegraded
	groupAlone
)

type pendingState struct {
	Group                     pendingGroup
	Begun, Logged, Confirmed  uint8 // writes
	Received                  [2]uint8
	Stopped                   [2]bool
	Off, Stranger, AgentDead  bool
	Pending, ReadOnly, Killed bool
	LeaseOut, Replaced, Told  bool
	Stalled                   bool // the primary's disk
	Troubled                  bool // something other than a gap has happened
	LateWrite, LateOK         bool
	Kept                      uint8 // what the new primary has
}

func (s pendingState) violated() string {
	switch {
	case s.LateWrite:
		return "R43: a server without a lease admitted a new write"
	case s.LateOK:
		return "R43: a replaced primary confirmed a write that the new primary lacks"
	case s.Told && s.loose():
		return "R43: an agent knows that its server is replaced, and the server is neither read-only nor dead"
	case s.Killed && s.Group == groupLossless && !s.Troubled && !s.Replaced:
		return "R43: a lossless primary was killed although it could keep its role"
	}
	return ""
}

func (s pendingState) loose() bool { return !s.ReadOnly && !s.Killed }

// enforce is the look of the agent or its guard at a server whose lease has ended.
func (s *pendingState) enforce(without string) {
	for guard, applies := range map[string]bool{
		"AvailableKills": s.Group == groupAvailable, "DegradedKills": s.Group == groupDegraded, "AloneKills": s.Group == groupAlone,
		"StrangerKills": s.Stranger, "SemiSyncOffKills": s.Off, "GuardKills": s.AgentDead, "LaterKills": s.Told,
	} {
		s.killIf(applies && guard != without)
	}
	s.killIf(without == "RenewalSpares")
	s.killIf(without == "FailoverSpares" && s.Stopped != [2]bool{})
	s.killIf(without == "StallSpares" && s.Stalled)
}

func (s *pendingState) killIf(cause bool) { s.Killed = s.Killed || cause && s.LeaseOut && s.loose() }

func pendingSteps(without string) steps[pendingState] {
	return func(s pendingState, offer func(bool, string, func(*pendingState))) {
		step := func(may bool, what string, f func(*pendingState)) {
			offer(may, what, func(n *pendingState) {
				f(n)
				n.enforce(without)
			})
		}
		first := s == pendingState{}
		step(first, "the policy is available", func(n *pendingState) { n.Group = groupAvailable })
		step(first, "the group is degraded", func(n *pendingState) { n.Group = groupDegraded })
		step(first, "the primary writes alone", func(n *pendingState) { n.Group = groupAlone })
		pendingWriteSteps(s, step)
		step(true, "the disk stalls or goes on", func(n *pendingState) { n.Stalled = !s.Stalled })
		step(!s.Off, "semi-sync goes off", func(n *pendingState) { n.Off, n.Troubled = true, true })
		step(!s.Stranger, "a stranger connects", func(n *pendingState) { n.Stranger, n.Troubled = true, true })
		step(!s.AgentDead, "the agent dies", func(n *pendingState) { n.AgentDead, n.Pending, n.Troubled = true, false, true })
		step(s.loose() && !s.Pending && !s.AgentDead, "read_only=1 waits", func(n *pendingState) { n.Pending = true })
		step(s.loose() && s.Pending && s.Confirmed == s.Begun, "read_only=1 succeeds", func(n *pendingState) { n.Pending, n.ReadOnly = false, true })
		step(s.loose() && s.Pending, "read_only=1 fails", func(n *pendingState) {
			n.Pending, n.Troubled = false, true
			n.killIf(without != "LapseKills")
		})
		step(!s.LeaseOut, "the lease ends", func(n *pendingState) {
			late := s.loose() && !s.Pending
			n.LeaseOut, n.Troubled = true, s.Troubled || late
			n.killIf(late && without != "PendingIsSeen")
		})
		step(!s.Replaced && !s.AgentDead && !s.Killed, "the lease is renewed", func(n *pendingState) {
			n.LeaseOut, n.Pending, n.ReadOnly, n.Stopped = false, false, false, [2]bool{}
		})
		asked := s.Stopped[0] && (s.Stopped[1] || s.Group == groupAvailable)
		step(s.LeaseOut && !s.Replaced && (asked || s.Pending && without == "PendingUnconfirmed"), "a failover commits", func(n *pendingState) {
			n.Replaced, n.Kept = true, max(s.Received[0], s.Received[1])
		})
		step(s.Replaced && !s.AgentDead, "the agent hears of the commit", func(n *pendingState) { n.Told = true })
	}
}

// pendingWriteSteps are the steps of clients and replicas.
func pendingWriteSteps(s pendingState, step func(bool, string, func(*pendingState))) {
	step(s.loose() && !s.Pending && s.Begun < pendingWrites, "a write begins", func(n *pendingState) { n.Begun, n.LateWrite = s.Begun+1, s.LeaseOut })
	step(!s.Killed && !s.Stalled && s.Logged < s.Begun, "a write is logged", func(n *pendingState) { n.Logged++ })
	for i := range s.Received {
		step(!s.Killed && !s.Stopped[i] && s.Received[i] < s.Logged, "a replica receives", func(n *pendingState) { n.Received[i]++ })
		step(s.LeaseOut && !s.Stopped[i], "a replica stops receiving", func(n *pendingState) { n.Stopped[i] = true })
	}
	acknowledged := s.Stranger || max(s.Received[0], s.Received[1]) > s.Confirmed
	waits := !s.Off && s.Group != groupDegraded && s.Group != groupAlone
	step(!s.Killed && s.Confirmed < s.Logged && (acknowledged || !waits), "a client gets OK", func(n *pendingState) {
		n.Confirmed++
		n.LateOK = s.Replaced && n.Confirmed > s.Kept
	})
}
