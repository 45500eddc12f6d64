package model

// This file models a primary that returns while a failover waits for lagging replicas (R52). Positions count writes. The
// primary can crash, lose the end of its log, or be lost for good, between any two steps.

var returningGuards = []string{
	"StartsEarly",        // the start does not wait for a replica's backlog
	"StartsWhole",        // before the commit, crash recovery truncates nothing
	"StartsReadOnly",     // only a recorded rollback reopens the server
	"ReturnIsCompared",   // a primary that lacks a received write does not end the failover
	"ReturnIsPreferred",  // a primary that has them all does
	"StoppedUntilRecord", // the receivers start again only after the rollback is recorded
	"CommitIsFinal",      // no rollback follows the commit
}

const returningWrites, returningCrashes = 2, 2

type returningStep uint8

const (
	noFailover returningStep = iota
	failoverOpen
	failoverCommitted
)

type returningState struct {
	Logged, Confirmed uint8
	Received, Applied [2]uint8
	Stopped           [2]bool
	Reported          [2]uint8 // to the failover, plus one; 0: not asked yet
	Step              returningStep
	Down, Lost        bool
	Closed            bool // read_only is set or pending
	Damaged           bool // a fault has taken the end of the primary's log
	Crashes           uint8
	Promoted          bool
	Kept              uint8 // what the new primary has
	Wrong             string
}

func (s returningState) violated() string {
	switch {
	case s.Promoted && !s.Closed:
		return "R52: two servers are writable"
	case s.Promoted && s.Kept < s.Confirmed:
		return "R52: the new primary lacks a confirmed write"
	case !s.Promoted && !s.Damaged && s.Logged < s.Confirmed:
		return "R52: a start has dropped a confirmed write from a server that may stay the primary"
	}
	return s.Wrong
}

func (s returningState) complete() bool { return s.Logged >= max(s.Received[0], s.Received[1]) }

func returningSteps(without string) steps[returningState] {
	return func(s returningState, step func(bool, string, func(*returningState))) {
		returningWriteSteps(s, step)
		open := s.Step == failoverOpen
		step(!s.Closed, "the primary pauses beyond its lease", func(n *returningState) { n.Closed = true })
		step(!s.Down && s.Crashes < returningCrashes, "the primary dies", func(n *returningState) { n.Down, n.Closed, n.Crashes = true, true, s.Crashes+1 })
		step(s.Down, "it is lost for good", func(n *returningState) { n.Lost = true })
		step(s.Down && s.Logged > 0, "its log loses its end", func(n *returningState) { n.Logged, n.Damaged = s.Logged-1, true })
		mayStart := s.Down && !s.Lost && !(open && without == "StartsEarly")
		step(mayStart, "the primary starts", func(n *returningState) {
			n.Down, n.Closed = false, !open || without != "StartsReadOnly"
			if s.Logged > 0 && (s.Promoted || open && without == "StartsWhole") {
				n.Logged--
			}
		})
		step(s.Step == noFailover && s.Closed, "a failover begins", func(n *returningState) { n.Step = failoverOpen })
		for i := range s.Stopped {
			step(open && s.Reported[i] == 0, "a replica stops receiving", func(n *returningState) { n.Stopped[i], n.Reported[i] = true, s.Received[i]+1 })
			step(s.Step == noFailover || open && !s.Down && without == "StoppedUntilRecord", "a replica receives again", func(n *returningState) { n.Stopped[i] = false })
			ready := min(s.Reported[0], s.Reported[1]) > 0 && s.Applied[i]+1 >= max(s.Reported[0], s.Reported[1])
			step(open && ready, "the failover commits", func(n *returningState) { n.Step, n.Promoted, n.Kept = failoverCommitted, true, s.Applied[i] })
		}
		undoable := open || s.Step == failoverCommitted && without == "CommitIsFinal"
		mayRollBack := undoable && !s.Down && (s.complete() || without == "ReturnIsCompared") && without != "ReturnIsPreferred"
		step(mayRollBack, "the rollback is recorded", func(n *returningState) {
			n.Step, n.Reported = noFailover, [2]uint8{}
			if !s.complete() {
				n.Wrong = "R52: a failover was given up for a primary that cannot open"
			}
		})
		step(s.Step == noFailover && !s.Down && s.complete(), "the primary opens", func(n *returningState) { n.Closed = false })
		lags := s.Applied[0] < s.Received[0] && s.Applied[1] < s.Received[1]
		step(open && lags && !s.Lost && s.complete() && !mayStart && !mayRollBack, "the appliers take an hour", func(n *returningState) {
			n.Wrong = "R52: writes wait for a backlog although the primary could serve"
		})
	}
}

// returningWriteSteps are the steps of clients and replicas.
func returningWriteSteps(s returningState, step func(bool, string, func(*returningState))) {
	step(!s.Closed && s.Logged < returningWrites, "a write is logged", func(n *returningState) { n.Logged++ })
	for i := range s.Received {
		step(!s.Down && !s.Stopped[i] && s.Received[i] < s.Logged, "a replica receives, and the client gets OK", func(n *returningState) {
			n.Received[i]++
			n.Confirmed = max(s.Confirmed, n.Received[i])
		})
		step(s.Applied[i] < s.Received[i], "a replica applies", func(n *returningState) { n.Applied[i]++ })
	}
}
