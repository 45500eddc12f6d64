package model

// This file models a stranger: a server outside the record that acknowledges writes (R28). Positions count the primary's
// writes. A stranger's acknowledgement is protected from the first answered heartbeat after the agent saw its session.

var strangerGuards = []string{
	"SessionsCompared", // the agent compares the acknowledging sessions with the record
	"StaleIsKnown",     // a recorded replica's stale session is no stranger
	"SightingKept",     // the agent repeats a sighting until a keeper has answered
	"StrangerStored",   // the mark is in the record, not in the leader's memory
	"StrangerRefuses",  // a lossless failover needs a replica that covers the stranger
	"ClearedCovered",   // the mark stays until a recorded replica has all that the primary had when the stranger stopped
	"ReturnResets",     // a stranger that returns has not stopped
}

const strangerWrites = 3

type strangerState struct {
	Written, Replica uint8 // the primary's and the recorded replica's positions
	Dead             bool
	Connected, Stale bool // the stranger acknowledges; the recorded replica has a second session
	Ever             bool // a stranger has existed

	Sighted, Untold bool  // the agent's last look, and a sighting that no keeper has answered
	LookedAt        uint8 // the primary's position at that look
	Marked, Stopped bool
	Until           uint8

	// Acknowledged is the last write that the stranger confirmed. Seen and Owed follow it through the agent's look and
	// the heartbeat, whatever the guards are.
	Acknowledged, Seen, Owed uint8
	InSight, Told, Lost      bool
}

func (s strangerState) violated() string {
	switch {
	case s.Lost:
		return "R28: a lossless failover ended without a write that a known stranger acknowledged"
	case s.Marked && !s.Ever:
		return "R28: a stranger is marked, and there never was one"
	}
	return ""
}

func strangerSteps(without string) steps[strangerState] {
	return func(s strangerState, step func(bool, string, func(*strangerState))) {
		step(!s.Dead && s.Written < strangerWrites, "write", func(n *strangerState) { n.Written++ })
		step(!s.Dead && s.Replica < s.Written, "the replica receives", func(n *strangerState) { n.Replica++ })
		step(!s.Dead, "the replica reconnects, or its stale session ends", func(n *strangerState) { n.Stale = !s.Stale })
		step(!s.Dead && !s.Connected, "a stranger connects", func(n *strangerState) { n.Connected, n.Ever = true, true })
		step(s.Connected, "the stranger leaves", func(n *strangerState) { n.Connected, n.InSight, n.Told = false, false, false })
		step(!s.Dead && s.Connected, "the stranger acknowledges", func(n *strangerState) {
			n.Acknowledged = s.Written
			if s.InSight {
				n.Seen = s.Written
			}
			if s.Told {
				n.Owed = s.Written
			}
		})
		step(!s.Dead, "the agent looks", func(n *strangerState) {
			n.InSight = s.Connected
			if s.Connected {
				n.Seen = s.Acknowledged
			}
			n.Sighted = s.Connected && without != "SessionsCompared" || s.Stale && without == "StaleIsKnown"
			n.Untold, n.LookedAt = n.Sighted || s.Untold && without != "SightingKept", s.Written
		})
		step(true, "a heartbeat is answered", func(n *strangerState) {
			n.Owed, n.Told, n.Untold = s.Seen, s.InSight, false
			switch {
			case s.Sighted || s.Untold:
				n.Marked, n.Stopped = true, s.Stopped && without == "ReturnResets"
			case s.Marked && !s.Stopped:
				n.Stopped, n.Until = true, s.LookedAt
			}
		})
		covered := s.Stopped && s.Replica >= s.Until
		unmark := func(n *strangerState) { n.Marked, n.Stopped, n.Until = false, false, 0 }
		step(!s.Dead && (covered || s.Stopped && without == "ClearedCovered"), "the mark is cleared", unmark)
		step(without == "StrangerStored", "another keeper leads", unmark)
		step(!s.Dead, "the primary dies", func(n *strangerState) { n.Dead = true })
		step(s.Dead && (!s.Marked || covered || without == "StrangerRefuses"), "a lossless failover commits", func(n *strangerState) { n.Lost = s.Replica < s.Owed })
	}
}
