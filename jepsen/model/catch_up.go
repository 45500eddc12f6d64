package model

// This file models a failover in which the preferred candidate catches up from another replica (R19). Positions count the
// old primary's writes. That primary may keep running, so a replica that receives from it confirms a write. A failover
// may roll back once, and the orders of that failover may arrive at any later time.

var catchUpGuards = []string{
	"CandidateDrains",  // the candidate applies its relay log before CHANGE MASTER deletes it
	"SourceReceived",   // the target is what the source has received, not what it has applied so far
	"SourceApplies",    // the source applies the target before the candidate turns to it
	"FetchBounded",     // the candidate's server itself stops at the target, even if its agent dies
	"SourceUnfiltered", // a filtered replica is no source
	"SourceNotErrant",  // a replica with a write of its own is no source
	"DetourKept",       // during the failover the agent does not point the candidate back at the old primary
	"DetourDrains",     // after a rollback the candidate applies what it fetched before it returns to the primary
	"TargetApplied",    // the commit needs a server that has applied the target
	"AskedAgain",       // a new leader asks every replica again, and does not take a catch-up for finished
	"LateCatchUp",      // an agent refuses an order to catch up with an old stamp
	"WayBack",          // the agent remembers the source, so that it repoints the candidate after a rollback
}

const (
	catchUpWrites    = 2
	catchUpFailovers = 2
	catchUpFaults    = 2
)

// The two replicas.
const (
	theCandidate = iota
	theSource
)

// catchUpReplica is a replica with its agent.
type catchUpReplica struct {
	Received, Applied uint8
	Holes             bits // writes that its positions count, and that its data lacks
	Receives          bool
	Stopped           bool // by an order of the open failover
	Asked             bool // this leader has its answer
}

func (r catchUpReplica) has(write, upTo uint8) bool { return write <= upTo && !r.Holes.has(write) }

type catchUpState struct {
	Written, Acknowledged uint8
	Own                   uint8 // the most that the candidate has received
	Replicas              [2]catchUpReplica
	Filtered, Errant      bool // the source
	Gone                  bool // the source, for good
	Turned, Remembered    bool // the candidate replicates from the source; its agent knows why

	Failovers, Faults uint8
	Open              bool
	Target            uint8 // the most that the replicas have answered
	Ordered           uint8 // the last failover that ordered a catch-up
	Wanted, Until     uint8 // the target in that order, and in the candidate's server
	Committed, Lost   bool
}

var firstCatchUpState = catchUpState{Replicas: [2]catchUpReplica{{Receives: true}, {Receives: true}}}

func (s catchUpState) violated() string {
	switch c := s.Replicas[theCandidate]; {
	case s.Lost:
		return "R19: a lossless failover ended without a write that was acknowledged"
	case s.Gone && c.Received < s.Own:
		return "R19: the candidate deleted a write that it had received, and its source is gone"
	case s.Committed && s.Turned:
		return "R19: the new primary replicates from a replica"
	case !s.Open && s.Turned && !s.Remembered:
		return "R19: the failover is over, and nothing brings the candidate back to the primary"
	}
	return ""
}

type catchUpStep = func(bool, string, func(*catchUpState))

func catchUpSteps(without string) steps[catchUpState] {
	return func(s catchUpState, step catchUpStep) {
		c := s.Replicas[theCandidate]
		current := s.Open && s.Ordered == s.Failovers
		drained := c.Applied == c.Received || without == "CandidateDrains"
		step(s.Ordered > 0 && (current || without == "LateCatchUp") && drained, "the candidate turns to the source", func(n *catchUpState) {
			n.Turned, n.Remembered, n.Until = true, without != "WayBack", s.Wanted
			n.Replicas[theCandidate].Received, n.Replicas[theCandidate].Receives = c.Applied, true
		})
		if !s.Committed {
			s.replicate(without, step)
			s.suffer(step)
			s.failOver(without, step)
		}
	}
}

// replicate offers the steps of the servers, and of the agents without an order.
func (s catchUpState) replicate(without string, step catchUpStep) {
	step(s.Written < catchUpWrites, "write", func(n *catchUpState) { n.Written++ })
	for i, name := range []string{"the candidate", "the source"} {
		r, turned, source := s.Replicas[i], i == theCandidate && s.Turned, s.Replicas[theSource]
		if i == theSource && s.Gone {
			continue
		}
		step(r.Receives && !turned && r.Received < s.Written, name+" receives and acknowledges", func(n *catchUpState) {
			n.Replicas[i].Received++
			n.Acknowledged = max(s.Acknowledged, r.Received+1)
			if i == theCandidate {
				n.Own = max(s.Own, r.Received+1)
			}
		})
		step(r.Receives && turned && !s.Gone && r.Received < source.Applied && (r.Received < s.Until || without == "FetchBounded"), name+" fetches", func(n *catchUpState) {
			n.Own = max(s.Own, r.Received+1)
			n.Replicas[i].Received++
			if source.Holes.has(r.Received + 1) {
				n.Replicas[i].Holes = r.Holes.with(r.Received + 1)
			}
		})
		step(r.Applied < r.Received, name+" applies", func(n *catchUpState) {
			n.Replicas[i].Applied++
			if i == theSource && s.Filtered {
				n.Replicas[i].Holes = r.Holes.with(r.Applied + 1)
			}
		})
		free := !r.Stopped || turned && without == "DetourKept"
		back := s.Remembered && (r.Applied == r.Received || without == "DetourDrains")
		step(free && (!turned || back), name+" follows the old primary", func(n *catchUpState) {
			n.Replicas[i].Receives = true
			if turned {
				n.Turned, n.Until, n.Replicas[i].Received = false, 0, r.Applied
			}
		})
	}
}

// suffer offers the faults. A restart of an agent changes nothing here, because its memory is on disk (R16).
func (s catchUpState) suffer(step catchUpStep) {
	fault := func(may bool, what string, f func(*catchUpState)) {
		step(may && s.Faults < catchUpFaults, what, func(n *catchUpState) { n.Faults++; f(n) })
	}
	source := s.Replicas[theSource]
	fault(s.Written == 0 && !s.Filtered, "the source has a filter", func(n *catchUpState) { n.Filtered = true })
	fault(!s.Open && source.Applied < source.Received, "a write on the source takes the next GTID", func(n *catchUpState) {
		n.Errant, n.Replicas[theSource].Applied, n.Replicas[theSource].Holes = true, source.Applied+1, source.Holes.with(source.Applied+1)
	})
	fault(s.Turned, "the candidate's server restarts", func(n *catchUpState) { n.Replicas[theCandidate].Receives = false })
	fault(s.Open && !s.Gone, "the source is lost", func(n *catchUpState) { n.Gone = true })
	fault(s.Open, "another keeper leads", (*catchUpState).forgetAnswers)
}

func (s *catchUpState) forgetAnswers() {
	s.Target, s.Replicas[theCandidate].Asked, s.Replicas[theSource].Asked = 0, false, false
}

// failOver offers the leader's steps.
func (s catchUpState) failOver(without string, step catchUpStep) {
	step(!s.Open && s.Failovers < catchUpFailovers, "a failover begins", func(n *catchUpState) { n.Open, n.Failovers = true, s.Failovers+1 })
	if !s.Open {
		return
	}
	step(true, "the failover rolls back", func(n *catchUpState) {
		n.forgetAnswers()
		n.Open, n.Replicas[theCandidate].Stopped, n.Replicas[theSource].Stopped = false, false, false
	})
	asked := s.Replicas[theCandidate].Asked && s.Replicas[theSource].Asked
	fit := (!s.Filtered || without == "SourceUnfiltered") && (!s.Errant || without == "SourceNotErrant")
	supplied := s.Replicas[theSource].Applied >= s.Target || without == "SourceApplies"
	step(asked && fit && supplied && s.Replicas[theCandidate].Received < s.Target, "the leader orders the catch-up", func(n *catchUpState) {
		n.Ordered, n.Wanted = s.Failovers, s.Target
	})
	for i, name := range []string{"the candidate", "the source"} {
		r := s.Replicas[i]
		if i == theSource && s.Gone {
			continue
		}
		step(true, name+" stops receiving and answers", func(n *catchUpState) {
			n.Replicas[i].Receives, n.Replicas[i].Stopped, n.Replicas[i].Asked = false, true, true
			if i == theSource && without == "SourceReceived" {
				n.Target = max(s.Target, r.Applied)
			} else {
				n.Target = max(s.Target, r.Received)
			}
		})
		turned := i == theCandidate && s.Turned
		level := asked && (r.Applied >= s.Target || turned && without == "TargetApplied") || turned && without == "AskedAgain"
		eligible := i == theCandidate || !s.Filtered && !s.Errant // the source is the choice after the deadline
		step(level && eligible && r.Applied == r.Received, name+" is promoted", func(n *catchUpState) {
			*n = catchUpState{Committed: true}
			if i == theCandidate {
				n.Ordered = s.Ordered
			}
			for write := uint8(1); write <= s.Acknowledged; write++ {
				n.Lost = n.Lost || !r.has(write, r.Applied)
			}
		})
	}
}
