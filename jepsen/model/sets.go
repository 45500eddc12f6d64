package model

import "fmt"

// This file models MySQL (R32 to R34). A position is a set, and an applier leaves holes in it. No strict mode stops a replica.
// A shutdown confirms waiting commits, a replica skips its own transactions, a recovery commits, and an errant server acknowledges.
// A failover is one step. Transaction 0 is older than the keepers, and server 1 wrote it.

var (
	shutdownGuards = []string{
		"ClosedLogCovered", // a failover needs all of a closed binary log
		"ClosedLogKept",    // that holds until a recorded replica has it, also if the primary starts and crashes
	}
	setGuards = []string{
		"SetsCompared",      // a higher number does not stand for the lower ones
		"UnionFetched",      // a candidate fetches from replicas that do not cover it
		"JoinCovers",        // a replica is recorded only when it has all that the primary has
		"ErrantStaysOut",    // an errant server is not recorded
		"ErrantNotPromoted", // a recorded replica that has become errant is neither candidate nor source
	}
	recoveryGuards = []string{
		"RecoveryCopied", // a restarted primary opens only when a recorded replica has all that it has
		"ReadsHeld",      // until then no client reads from it
	}
)

const (
	setWrites = 2
	ownWrite  = setWrites + 1 // the transaction that an operator writes on a replica
)

type mysqld struct {
	Executed, Relay bits // on the primary, Executed includes the commits that wait
	Recorded        bool
}

func (d mysqld) has() bits { return d.Executed | d.Relay }

type setState struct {
	Servers    [3]mysqld
	Origin     [ownWrite]uint8 // the server that wrote each transaction
	Primary    uint8
	Down, Held bool // the primary is dead; it runs, and is not admitted
	Waiting    bits // commits without an acknowledgement
	Promised   bits // confirmed to a client, or read by one
	Mark       bits // ever received by a recorded replica
	Closed     bits // the primary's closed binary log
	Strays     bits // given up by a failover, or written on a replica

	Written, Stops, Hands uint8 // the last two count down
	Wrong                 string
}

var firstSetState = setState{
	Servers: [3]mysqld{{Executed: 1}, {Executed: 1}, {Executed: 1}}, Origin: [ownWrite]uint8{1}, Promised: 1, Stops: 2, Hands: 1,
}

func (s setState) violated() string { return s.Wrong }

func (s *setState) logged() bits { return s.Servers[s.Primary].Executed }

// copied reports whether one recorded replica has all of want.
func (s *setState) copied(want bits) bool {
	for _, d := range s.Servers {
		if d.Recorded && !d.has().lacks(want) {
			return true
		}
	}
	return false
}

// look is what follows every step: the replicas acknowledge and report, and clients read.
func (s *setState) look(without string) {
	for _, d := range s.Servers {
		if d.Recorded {
			s.Mark |= d.Relay
			s.Waiting &^= d.has()
		}
	}
	if !s.Down && (!s.Held || without == "ReadsHeld") {
		s.Promised |= s.logged() &^ s.Waiting
	}
	if !s.Down && !s.Held && s.copied(s.Closed) {
		s.Closed = 0
	}
}

// failOver promotes the replica to, after it has fetched from the others.
func (s *setState) failOver(to uint8, without string) {
	want, has, all := s.Mark, s.Servers[to].has(), bits(0)
	if without != "ClosedLogCovered" {
		want |= s.Closed
	}
	for _, d := range s.Servers {
		if !d.Recorded {
			continue
		}
		all |= d.has()
		want |= d.has() & s.logged()
		if !s.logged().lacks(d.has()) && (without != "UnionFetched" || !d.has().lacks(has)) {
			has |= d.has()
		}
	}
	covers := !has.lacks(want) || without == "SetsCompared" && has > want&^has // it has a higher number than any that it lacks
	switch {
	case !covers && !all.lacks(want) && !s.Strays.has(ownWrite):
		s.Wrong = "R33: the recorded replicas have all, and the failover is refused"
	case !covers:
	case has.lacks(s.Promised):
		s.Wrong = "a lossless failover ends without a transaction that a client saw"
	case has&s.Strays != 0:
		s.Wrong = "R33: the new primary has an errant transaction"
	default:
		s.Strays |= s.logged() &^ has
		s.Servers[to], s.Primary = mysqld{Executed: has}, to
		s.Down, s.Held, s.Waiting, s.Mark, s.Closed = false, false, 0, has, 0
	}
}

func setSteps(without string) steps[setState] {
	return func(s setState, offer func(bool, string, func(*setState))) {
		step := func(may bool, what string, f func(*setState)) {
			offer(may, what, func(n *setState) { f(n); n.look(without) })
		}
		step(!s.Down && !s.Held && s.Written < setWrites, "write", func(n *setState) {
			n.Written++
			n.Origin[n.Written] = s.Primary
			n.Servers[s.Primary].Executed, n.Waiting = s.logged().with(n.Written), s.Waiting.with(n.Written)
		})
		step(!s.Down && s.Stops > 0, "the primary crashes", func(n *setState) { n.Down, n.Stops = true, s.Stops-1 })
		step(!s.Down && s.Stops > 0, "the primary shuts down, and confirms what waits", func(n *setState) {
			n.Down, n.Stops, n.Closed, n.Promised = true, s.Stops-1, s.logged(), s.Promised|s.Waiting
		})
		step(s.Down, "the primary starts, and its recovery commits what waited", func(n *setState) {
			n.Down = false
			n.Held = true
			n.Waiting = 0
			if without == "ClosedLogKept" {
				n.Closed = 0
			}
		})
		alone := !s.copied(0)
		step(!s.Down && s.Held && (alone || s.copied(s.logged()) || without == "RecoveryCopied"), "the primary is admitted", func(n *setState) { n.Held = false })
		for i := range uint8(len(s.Servers)) {
			if i != s.Primary {
				s.replicaSteps(i, without, step)
			}
		}
	}
}

// replicaSteps offers what replica i may do or suffer.
func (s *setState) replicaSteps(i uint8, without string, offer func(bool, string, func(*setState))) {
	d := s.Servers[i]
	step := func(may bool, what string, f func(n *setState, d *mysqld)) {
		if may {
			offer(true, fmt.Sprintf("replica %d %s", i, what), func(n *setState) { f(n, &n.Servers[i]) })
		}
	}
	for id := range uint8(ownWrite) { // the next one in the log, without those that carry the replica's server_id
		if s.logged().has(id) && !d.has().has(id) && s.Origin[id] != i {
			step(!s.Down, "receives", func(_ *setState, d *mysqld) { d.Relay = d.Relay.with(id) })
			break
		}
	}
	for id := range uint8(ownWrite) { // in any order
		step(d.Relay.has(id), "applies a transaction", func(_ *setState, d *mysqld) {
			d.Executed, d.Relay = d.Executed.with(id), d.Relay.without(id)
		})
	}
	errant, covers := s.logged().lacks(d.has()), !d.has().lacks(s.logged())
	step(!s.Down && !d.Recorded && (covers || without == "JoinCovers") && (!errant || without == "ErrantStaysOut"), "is recorded",
		func(_ *setState, d *mysqld) { d.Recorded = true })
	step(!s.Down && !s.Held && !d.Recorded && errant, "is cloned", func(_ *setState, d *mysqld) { *d = mysqld{Executed: s.logged() &^ s.Waiting} })
	step(s.Hands > 0 && d.Relay != 0, "loses its relay log", func(n *setState, d *mysqld) { n.Hands, d.Relay = s.Hands-1, 0 })
	step(s.Hands > 0 && !d.Recorded, "is restored from a stale copy", func(n *setState, d *mysqld) { n.Hands, *d = s.Hands-1, mysqld{} })
	step(s.Hands > 0, "writes itself", func(n *setState, d *mysqld) {
		n.Hands, n.Strays, d.Executed = s.Hands-1, s.Strays.with(ownWrite), d.Executed.with(ownWrite)
	})
	step(s.Down && d.Recorded && (!errant || without == "ErrantNotPromoted"), "is the failover's candidate", func(n *setState, _ *mysqld) { n.failOver(i, without) })
}
