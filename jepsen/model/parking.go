package model

// This file models the parked replica of a planned switch (R27). Positions count the writes of the old primary, and after
// the commit those of the candidate too. The replica's agent may hear of a commit or a rollback at any later time.

var parkingGuards = []string{
	"ParkDrains",     // the replica applies its relay log before the change of its source deletes that log
	"CandidateLevel", // the candidate has applied all that the replica has received
	"ParkedIdles",    // the replica applies nothing while it is parked
	"ParkRemembered", // the agent remembers the candidate, so that it returns the replica after a rollback
	"ReturnDrains",   // after a rollback the replica applies what it received before it returns to the primary
	"ReturnChecks",   // it applies nothing if the candidate has sent a write of its own
	"ParkedMark",     // the agent remembers the position received while parked, and keeps it at the commit
	"MarkApart",      // that position does not count under the old primary
}

const (
	parkingWrites   = 4
	parkingSwitches = 2
)

// relayed is a replica's two positions.
type relayed struct{ Received, Applied uint8 }

type parkingState struct {
	Written, Acknowledged uint8
	Candidate, Replica    relayed
	Errant                uint8 // the position that a write on the candidate has taken; 0: none
	Most                  uint8 // the most that the replica has received, without that write

	Parked, Remembered bool  // the replica receives from the candidate; its agent knows why
	Heard              bool  // the agent has heard of the commit, and has started the applier
	Mark, ParkedMark   uint8 // the agent's

	Switches        uint8
	Open, Committed bool
	Restarted       bool // an operator has deleted the relay log
	Gone            bool // the old primary and the candidate, for good
	Phantom, Lost   bool
}

func (s parkingState) violated() string {
	switch {
	case s.Lost:
		return "R27: a lossless failover ended without a write that was acknowledged"
	case s.Phantom:
		return "R27: the parked replica applied an errant write of the candidate"
	case s.Gone && !s.Restarted && s.Errant == 0 && s.Replica.Received < s.Most:
		return "R27: the replica deleted a write that it had received, and the other servers are gone"
	case s.Parked && s.Replica.Received > s.Candidate.Applied:
		return "R27: the parked replica has more than the candidate, which refuses it"
	case s.Parked && !s.Open && !s.Committed && !s.Remembered:
		return "R27: the switch has rolled back, and nothing brings the replica back to the primary"
	case s.Mark > s.Most:
		return "R27: the mark has a write that no primary made, and refuses every lossless failover"
	}
	return ""
}

type parkingStep = func(bool, string, func(*parkingState))

func parkingSteps(without string) steps[parkingState] {
	return func(s parkingState, step parkingStep) {
		s.moveServers(without, step)
		s.moveAgent(without, step)
		step(!s.Open && !s.Committed && !s.Gone && s.Switches < parkingSwitches, "a switch begins", func(n *parkingState) { n.Open, n.Switches = true, s.Switches+1 })
		step(s.Open, "the switch rolls back", func(n *parkingState) { n.Open = false })
		step(s.Open && s.Parked && !s.Gone && s.Errant == 0 && s.Candidate.Applied == s.Written, "the switch commits", func(n *parkingState) {
			n.Open, n.Committed, n.Acknowledged = false, true, 0 // the commit's entry has the mark for the earlier writes
		})
		step(s.Gone && s.Heard && s.Replica.Applied >= max(s.Mark, s.Replica.Received), "a failover promotes the replica", func(n *parkingState) {
			n.Lost = s.Replica.Applied < s.Acknowledged
		})
	}
}

// moveServers offers writes, replication and faults.
func (s parkingState) moveServers(without string, step parkingStep) {
	c, r := s.Candidate, s.Replica
	step(r.Applied < r.Received && (!s.Parked || s.Heard || without == "ParkedIdles"), "the replica applies", func(n *parkingState) { n.apply(r.Applied + 1) })
	step(!s.Restarted && r.Applied < r.Received, "an operator restarts replication", func(n *parkingState) { n.Restarted, n.Replica.Received = true, r.Applied })
	if s.Gone {
		return
	}
	step(true, "the old primary and the candidate are lost", func(n *parkingState) { n.Gone = true })
	step(s.Written < parkingWrites, "write", func(n *parkingState) {
		n.Written++
		if s.Committed {
			n.Candidate = relayed{n.Written, n.Written}
		}
	})
	step(c.Received < s.Written && s.Errant == 0, "the candidate receives", func(n *parkingState) { n.Candidate.Received++ })
	step(c.Applied < c.Received && s.Errant == 0, "the candidate applies", func(n *parkingState) { n.Candidate.Applied++ })
	step(s.Parked && !s.Committed && s.Errant == 0, "a write on the candidate takes the next GTID", func(n *parkingState) {
		n.Errant, n.Candidate.Applied = c.Applied+1, c.Applied+1
	})
	step(!s.Parked && r.Received < s.Written, "the replica receives from the primary", func(n *parkingState) {
		n.Replica.Received++
		n.Most, n.Mark = max(s.Most, r.Received+1), max(s.Mark, r.Received+1)
	})
	step(s.Parked && r.Received < c.Applied, "the replica receives from the candidate", func(n *parkingState) {
		got := r.Received + 1
		n.Replica.Received = got
		if got != s.Errant {
			n.Most = max(s.Most, got)
		}
		if s.Committed {
			n.Acknowledged = max(s.Acknowledged, got)
		}
		if s.Heard || without == "MarkApart" {
			n.Mark = max(s.Mark, got)
		} else if without != "ParkedMark" {
			n.ParkedMark = max(s.ParkedMark, got)
		}
	})
}

// moveAgent offers the steps of the replica's agent. Its restart changes nothing here, because its memory is on disk (R16).
func (s parkingState) moveAgent(without string, step parkingStep) {
	r := s.Replica
	drained := r.Applied == r.Received || without == "ParkDrains"
	level := s.Candidate.Applied >= r.Received || without == "CandidateLevel"
	step(s.Open && !s.Parked && !s.Gone && s.Errant == 0 && drained && level, "the replica parks", func(n *parkingState) {
		n.Parked, n.Remembered, n.ParkedMark, n.Replica.Received = true, without != "ParkRemembered", 0, r.Applied
	})
	step(s.Parked && s.Remembered && !s.Open && !s.Committed, "the replica returns to the primary", func(n *parkingState) {
		errant := s.Errant != 0 && r.Received >= s.Errant && without != "ReturnChecks"
		if !errant && without != "ReturnDrains" {
			n.apply(r.Received)
		}
		n.Parked, n.Replica.Received = false, n.Replica.Applied
	})
	step(s.Committed && !s.Heard, "the agent hears of the commit", func(n *parkingState) {
		n.Heard, n.Mark = true, max(s.Mark, s.ParkedMark, r.Received)
	})
}

// apply makes the replica apply its relay log up to a position.
func (s *parkingState) apply(upTo uint8) {
	s.Replica.Applied, s.Phantom = upTo, s.Parked && s.Errant != 0 && upTo >= s.Errant
}
