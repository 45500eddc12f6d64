package model

import "fmt"

// This file models a primary that restarts with all or a part of its log (R29). A transaction has a sequence number and
// content, and replication compares only the numbers. Replicas report to the leader after every step, unless they are silent.
// A privileged write happens only where the leader can notice it: while no replica is silent, and before no election.

var restartGuards = []string{
	"AdmissionNeeded",      // a restarted primary opens only after the comparison
	"StartCompared",        // privileged writes since the start do not count
	"ShortfallStored",      // a shortfall is in the record, not in the leader's memory
	"LastPositionNeeded",   // beside a silent replica, the primary needs its previous process's last position
	"LastPositionSuffices", // with that position it opens without a person
	"SequenceSkipped",      // a primary that opens in doubt leaves a gap in its numbers
	"ForkNotWaived",        // an operator cannot open a primary that has reused numbers
}

const (
	restartWrites = 3
	sequenceGap   = 10
)

type transaction struct{ Seq, ID uint8 }

// binlog holds the writes and one entry for each gap.
type binlog struct {
	Log [restartWrites + 2]transaction
	Len uint8
}

func (b binlog) seq() uint8 {
	if b.Len == 0 {
		return 0
	}
	return b.Log[b.Len-1].Seq
}

func (b *binlog) add(t transaction) { b.Log[b.Len], b.Len = t, b.Len+1 }

// after returns the index that follows a replica's position. ok is false if the log has no such number.
func (b binlog) after(seq uint8) (index uint8, ok bool) {
	for i, t := range b.Log[:b.Len] {
		if t.Seq == seq {
			return uint8(i) + 1, true
		}
	}
	return 0, seq == 0
}

// has reports whether o's history is a prefix of b's.
func (b binlog) has(o binlog) bool {
	for i, t := range o.Log[:o.Len] {
		if b.Log[i] != t {
			return false
		}
	}
	return true
}

type restartState struct {
	Primary  binlog
	Replicas [2]binlog
	Silent   [2]bool
	Open     bool  // the running process is admitted
	Down     bool  // no process runs
	Judged   bool  // the leader has judged the running process once
	AtStart  uint8 // its position at its start
	Whole    bool  // it started with the whole log of the previous process

	Mark, Owed, Shortfall uint8 // received; received before the start; recorded as lacking
	LastPosition          uint8 // the previous process's last position, plus one; 0: unknown

	Writes, Crashes, Elections uint8 // remaining
	Wrong                      string
}

var firstRestartState = restartState{Open: true, LastPosition: 1, Writes: restartWrites, Crashes: 1, Elections: 1}

func (s restartState) violated() string { return s.Wrong }

// report is the heartbeats after a step.
func (s *restartState) report() {
	for i, r := range s.Replicas {
		if !s.Silent[i] {
			s.Mark = max(s.Mark, r.seq())
		}
	}
	if s.Open || s.Down {
		s.Owed = s.Mark
	}
	if s.Open {
		s.LastPosition = s.Primary.seq() + 1
	}
}

// open admits the running process.
func (s *restartState) open(skip bool) {
	s.Open = true
	s.Shortfall = 0
	if skip {
		s.Primary.add(transaction{Seq: max(s.Primary.seq(), s.Mark) + sequenceGap})
	}
}

// judge is the leader's verdict.
func (s *restartState) judge(without string) {
	s.Judged = true
	silent, start := s.Silent[0] || s.Silent[1], s.AtStart
	if without == "StartCompared" {
		start = s.Primary.seq()
	}
	hasLastPosition := s.LastPosition != 0 && start >= s.LastPosition-1
	switch owed := max(s.Owed, s.Shortfall); {
	case without != "AdmissionNeeded" && (s.Primary.seq() < s.Mark || start < owed):
		s.Shortfall = max(owed, s.Mark)
	case !silent || hasLastPosition && without != "LastPositionSuffices" || without == "LastPositionNeeded":
		for _, r := range s.Replicas {
			if !s.Primary.has(r) {
				s.Wrong = "R29: a primary opens without what a replica has received"
			}
		}
		s.open(silent && without != "SequenceSkipped")
	}
	if !s.Open && s.Whole && s.LastPosition != 0 {
		s.Wrong = "R29: a plain crash and restart needs a person"
	}
}

func restartSteps(without string) steps[restartState] {
	return func(s restartState, offer func(bool, string, func(*restartState))) {
		step := func(may bool, what string, f func(*restartState)) {
			offer(may, what, func(n *restartState) { f(n); n.report() })
		}
		write := func(n *restartState) { n.Primary.add(transaction{s.Primary.seq() + 1, s.Writes}); n.Writes-- }
		held := !s.Open && !s.Down
		forked := held && s.Primary.seq() != s.AtStart
		step(s.Open && s.Writes > 0, "write", write)
		step(held && s.Writes > 0 && s.Owed > s.AtStart, "root writes", write)
		for i, r := range s.Replicas {
			next, known := s.Primary.after(r.seq())
			step(s.Open && known && next < s.Primary.Len, fmt.Sprintf("replica %d receives", i), func(n *restartState) {
				n.Replicas[i].add(s.Primary.Log[next])
				if !s.Primary.has(n.Replicas[i]) {
					n.Wrong = "R29: a replica follows with another history under equal GTIDs"
				}
			})
			step(true, fmt.Sprintf("replica %d falls silent or answers again", i), func(n *restartState) { n.Silent[i] = !s.Silent[i] })
		}
		step(s.Open && s.Crashes > 0, "the primary dies", func(n *restartState) { n.Open, n.Down, n.Judged = false, true, false; n.Crashes-- })
		for kept := range s.Primary.Len + 1 {
			step(s.Down, fmt.Sprintf("the primary starts with %d transactions", kept), func(n *restartState) {
				clear(n.Primary.Log[kept:])
				n.Primary.Len, n.Down, n.Whole = kept, false, kept == s.Primary.Len
				n.AtStart = n.Primary.seq()
			})
		}
		step(s.Elections > 0 && (!forked || s.Judged), "another keeper leads", func(n *restartState) {
			n.Elections, n.Mark, n.Owed, n.LastPosition = s.Elections-1, 0, 0, 0
			if without == "ShortfallStored" {
				n.Shortfall = 0
			}
		})
		step(held, "the leader judges the primary", func(n *restartState) { n.judge(without) })
		step(held && s.Judged && (!forked || without == "ForkNotWaived"), "an operator reopens the primary", func(n *restartState) {
			n.open(without != "SequenceSkipped")
		})
	}
}
