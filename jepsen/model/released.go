package model

// This file models an operator who turns semi-sync off on the primary (R37). Positions count the primary's writes.
// A released commit is protected from the first answered heartbeat after the agent's next look.

var releasedGuards = []string{
	"OffIsSeen",      // the agent reports a primary whose semi-sync is off
	"OffIsCounted",   // it compares the server's count of switch-offs, which shows off and on between two looks
	"CountIsStored",  // a restarted agent knows the last count and the position that it had yet to report
	"OpenWhileOff",   // no position ends the mark while semi-sync is off
	"EndIsReported",  // the first look with semi-sync on again gives the position
	"ReleaseRefuses", // a lossless failover needs a replica that covers the mark
}

const releasedWrites = 3

type releasedState struct {
	Written, Replica, Confirmed uint8
	Off, Dead                   bool
	Counted                     bool // the count of switch-offs has risen since the last look

	SawOff bool // at the agent's last look
	Untold uint8
	Open   bool // the mark has no position
	Until  uint8

	// Seen and Owed follow Confirmed through the agent's look and the heartbeat, whatever the guards are.
	Seen, Owed          uint8
	InSight, Told, Lost bool
}

func (s releasedState) violated() string {
	if s.Lost {
		return "R37: a lossless failover ended without a write that was confirmed while semi-sync was off"
	}
	return ""
}

func releasedSteps(without string) steps[releasedState] {
	return func(s releasedState, step func(bool, string, func(*releasedState))) {
		step(!s.Dead && s.Written < releasedWrites, "write", func(n *releasedState) { n.Written++ })
		step(!s.Dead && s.Replica < s.Written, "the replica receives", func(n *releasedState) { n.Replica++ })
		step(!s.Dead && !s.Off, "semi-sync is turned off", func(n *releasedState) { n.Off, n.Counted = true, true })
		step(!s.Dead && s.Off, "semi-sync is turned on", func(n *releasedState) { n.Off, n.InSight, n.Told = false, false, false })
		step(!s.Dead && s.Off, "the clients get OK", func(n *releasedState) {
			n.Confirmed = s.Written
			if s.Told {
				n.Seen, n.Owed = s.Written, s.Written
			}
		})
		step(!s.Dead, "the agent looks", func(n *releasedState) {
			n.Seen, n.InSight, n.Counted, n.SawOff = s.Confirmed, s.Off, false, s.Off && without != "OffIsSeen"
			if n.SawOff || s.SawOff && without != "EndIsReported" || s.Counted && without != "OffIsCounted" {
				n.Untold = s.Written
			}
		})
		step(without == "CountIsStored", "the agent restarts", func(n *releasedState) { n.Counted, n.SawOff, n.Untold = false, false, 0 })
		step(true, "a heartbeat is answered", func(n *releasedState) {
			n.Owed, n.Told = s.Seen, s.InSight
			n.Open, n.Until, n.Untold = s.SawOff && without != "OpenWhileOff", max(s.Until, s.Untold), 0
		})
		covered := !s.Open && s.Replica >= s.Until
		step(!s.Dead && covered, "the mark is cleared", func(n *releasedState) { n.Until = 0 })
		step(!s.Dead, "the primary dies", func(n *releasedState) { n.Dead = true })
		step(s.Dead && (covered || without == "ReleaseRefuses"), "a lossless failover commits", func(n *releasedState) { n.Lost = s.Replica < s.Owed })
	}
}
