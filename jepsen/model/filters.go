package model

// This file models an operator who sets a replication filter on one of two replicas, before or during a failover (R38).
// The filter stays at least until the agent has read it once. Each replica has one write to apply.

var filterGuards = []string{
	"ReadAtStop",        // the answer to the order to stop receiving has the filters, so that no filtered replica is chosen
	"ReadAfterApplying", // so has the candidate's answer when it has applied everything
	"AnswerOverBeat",    // a heartbeat with an older reading does not replace an answer's
	"UnreadBars",        // filters that cannot be read bar the replica
	"RemovedCounts",     // a filter that was removed stays in the reading
}

type filterReplica struct {
	Filter, Read     bool // the filter is set; the agent has read it
	Applied, Dropped bool
	Stopped, AtStop  bool // it answered the order to stop; it had dropped rows by then
	Barred           bool // as the leader knows
}

type filterState struct {
	Replicas    [2]filterReplica
	Chosen      uint8 // the candidate plus 1
	Ready, Lost bool  // the candidate has reported that it applied everything
}

func (s filterState) violated() string {
	switch {
	case s.Lost:
		return "R38: a lossless failover promoted a replica whose filter dropped rows"
	case s.Chosen != 0 && s.Replicas[s.Chosen-1].AtStop:
		return "R38: a replica is chosen whose filter had dropped rows when it stopped receiving"
	}
	return ""
}

func filterSteps(without string) steps[filterState] {
	return func(s filterState, step func(bool, string, func(*filterState))) {
		for i, who := range []string{"replica 1", "replica 2"} {
			r, chosen := s.Replicas[i], s.Chosen == uint8(i+1)
			reading := r.Filter || r.Read && without != "RemovedCounts"
			// answers offers an order's answer with a reading, and with a failed one.
			answers := func(may bool, what, guard string, f func(*filterState)) {
				step(may, who+what, func(n *filterState) {
					f(n)
					if without != guard {
						n.Replicas[i].Barred, n.Replicas[i].Read = reading, r.Read || r.Filter
					}
				})
				step(may, who+what+", and cannot read its filters", func(n *filterState) {
					f(n)
					n.Replicas[i].Barred = r.Barred || without != "UnreadBars"
				})
			}
			step(!r.Filter, who+" gets a filter", func(n *filterState) { n.Replicas[i].Filter = true })
			step(r.Filter, "the agent of "+who+" reads the filter", func(n *filterState) { n.Replicas[i].Read = true })
			step(r.Filter && r.Read, who+" loses its filter", func(n *filterState) { n.Replicas[i].Filter = false })
			step(!r.Applied, who+" applies", func(n *filterState) { n.Replicas[i].Applied, n.Replicas[i].Dropped = true, r.Filter })
			beats := !r.Stopped || without == "AnswerOverBeat"
			step(beats, "a heartbeat of "+who+" arrives", func(n *filterState) { n.Replicas[i].Barred = r.Read })
			step(beats, "an old heartbeat of "+who+" arrives", func(n *filterState) { n.Replicas[i].Barred = false })
			answers(!r.Stopped, " stops receiving", "ReadAtStop", func(n *filterState) { n.Replicas[i].Stopped, n.Replicas[i].AtStop = true, r.Dropped })
			step(s.Chosen == 0 && s.Replicas[0].Stopped && s.Replicas[1].Stopped && !r.Barred, who+" is chosen", func(n *filterState) { n.Chosen = uint8(i + 1) })
			answers(chosen && r.Applied && !s.Ready, " has applied everything", "ReadAfterApplying", func(n *filterState) { n.Ready = true })
			step(chosen && s.Ready && r.Barred, who+" is passed over", func(n *filterState) { n.Chosen, n.Ready = 0, false })
			step(chosen && s.Ready && !r.Barred, "a lossless failover commits", func(n *filterState) { n.Lost = r.Dropped })
		}
	}
}
