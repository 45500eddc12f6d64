package model

// This file models a transaction that outlives its proxy's lease (R12d), through gaps and failovers that commit or roll back.
// The proxy hears of each late or never. A commit that a replica has acknowledged before a failover survives it, as in R19.
// The agent's report and the grant that rests on it are one step, because the agent's lease outlasts both.

var longWorkGuards = []string{
	"WorkWaits",      // neither a gap nor a rolled-back failover ends a reader
	"SendWaits",      // R12b: a waiting transaction sends nothing
	"OKWaits",        // R12c: and gets no OK
	"StopPauses",     // a reader waits after the order to stop, although the lease lives
	"StopEndsWrites", // that order spares only readers
	"SamePrimary",    // the grant of another primary ends the work
	"AwaitsWritable", // no proxy reopens on a read-only server
	"AwaitsFence",    // or on one whose abandoned read_only=1 still waits
	"EndsBlocker",    // a write ends before it costs its server a kill
	"EndsLoneWriter", // but not beside another commit, which a KILL could release
}

type workPhase uint8

const (
	workReads workPhase = iota
	workWrites
	workChanged
	workCommits
	workAnswered
	workOver
)

type longWorkState struct {
	Work              workPhase
	Paused, Leaseless bool // the proxy's
	Stopped           bool // the proxy has answered the open failover's order
	Fencing           bool // the agent has no lease
	Pending, ReadOnly bool
	Neighbour         bool // a direct client has changed rows, and may commit
	Switching         bool
	Replaced, Kept    bool // Kept: the new primary has the commit
	Wrong             string
}

func (s longWorkState) violated() string { return s.Wrong }

func (s *longWorkState) failIf(wrong bool, what string) {
	if wrong {
		s.Wrong = "R12d: " + what
	}
}

func longWorkSteps(without string) steps[longWorkState] {
	return func(s longWorkState, step func(bool, string, func(*longWorkState))) {
		longWorkClientSteps(s, without, step)
		longWorkAgentSteps(s, without, step)
		step(!s.Leaseless, "the proxy's lease ends", func(n *longWorkState) {
			n.Leaseless, n.Paused = true, true
			if without == "WorkWaits" {
				n.Work = workOver
			}
			n.failIf(s.Work == workReads && n.Work == workOver, "a gap ended a reader")
		})
		step(s.Paused, "the wait reaches its bound", func(n *longWorkState) { n.Work = workOver })
		step(!s.Switching && !s.Replaced, "a failover begins", func(n *longWorkState) { n.Switching = true })
		step(s.Switching && !s.Stopped, "the proxy stops", func(n *longWorkState) {
			n.Stopped, n.Paused = true, s.Paused || without != "StopPauses"
			if s.Work != workReads && without != "StopEndsWrites" {
				n.Work = workOver
			}
			n.failIf(n.Work == workCommits, "a proxy reported that it had stopped while its commit ran")
		})
		step(s.Switching, "the failover rolls back", func(n *longWorkState) { n.Switching, n.Stopped = false, false })
		step(s.Switching && s.Fencing && (s.Stopped || s.Leaseless), "the failover commits", func(n *longWorkState) {
			n.Switching, n.Replaced, n.Kept = false, true, s.Work == workAnswered
		})
		writable := !s.ReadOnly || without == "AwaitsWritable"
		settled := !s.Pending || without == "AwaitsFence"
		step(s.Paused && !s.Switching && !s.Replaced && !s.Fencing && writable && settled, "the proxy reopens", func(n *longWorkState) {
			n.Paused, n.Leaseless = false, false
			n.failIf(s.ReadOnly || s.Pending, "a proxy reopened on a server that may refuse its writes")
		})
		step(s.Paused && s.Replaced, "the proxy opens on the new primary", func(n *longWorkState) {
			n.Paused, n.Leaseless, n.Stopped = false, false, false
			if without != "SamePrimary" {
				n.Work = workOver
			}
		})
	}
}

func longWorkClientSteps(s longWorkState, without string, step func(bool, string, func(*longWorkState))) {
	sends := (!s.Paused || without == "SendWaits") && !s.ReadOnly
	send := func(next workPhase) func(*longWorkState) {
		return func(n *longWorkState) {
			n.Work = next
			n.failIf(s.Stopped || s.Replaced, "a proxy that counts as stopped wrote to the old primary")
		}
	}
	step(sends && !s.Pending && s.Work == workReads, "a write is sent", send(workWrites))
	step(s.Work == workWrites, "the write ends", func(n *longWorkState) { n.Work = workChanged })
	step(s.Work == workWrites, "the write commits by itself", func(n *longWorkState) { n.Work = workCommits })
	step(sends && s.Work == workChanged, "COMMIT is sent", send(workCommits))
	step(s.Work == workCommits, "the server answers OK", func(n *longWorkState) { n.Work = workAnswered })
	step(s.Work == workAnswered && (!s.Paused || without == "OKWaits"), "the client gets OK", func(n *longWorkState) {
		n.Work = workOver
		n.failIf(s.Replaced && !s.Kept, "a client got OK for a write that the new primary lacks")
	})
	step(!s.Pending && !s.ReadOnly, "a direct client changes rows", func(n *longWorkState) { n.Neighbour = true })
	step(s.Neighbour, "its transaction ends", func(n *longWorkState) { n.Neighbour = false })
}

func longWorkAgentSteps(s longWorkState, without string, step func(bool, string, func(*longWorkState))) {
	blocked := s.Work == workWrites || s.Work == workCommits
	step(!s.Fencing, "the agent sends read_only=1", func(n *longWorkState) { n.Fencing, n.Pending = true, !s.ReadOnly })
	step(s.Pending && !blocked, "read_only=1 succeeds", func(n *longWorkState) { n.Pending, n.ReadOnly = false, true })
	step(s.Fencing && !s.Switching && !s.Replaced, "the agent gets a lease", func(n *longWorkState) { n.Fencing = false })
	step(s.Pending && !s.Fencing, "the server drops the abandoned statement", func(n *longWorkState) { n.Pending = false })
	step(s.ReadOnly && !s.Fencing, "the agent sets read_only=0", func(n *longWorkState) { n.ReadOnly = false })
	step(s.Pending && s.Fencing && s.Work == workWrites, "the server's kill is near", func(n *longWorkState) {
		endsWrite := without != "EndsBlocker" && (!s.Neighbour || without == "EndsLoneWriter")
		n.Work = workOver // with its session, or with its server
		n.failIf(!endsWrite && !s.Neighbour, "one write cost its server a kill")
		n.failIf(endsWrite && s.Neighbour, "a KILL may have released another client's commit")
	})
}
