package model

// This file models how a proxy learns the outcome of a commit whose answer was lost (R40). It follows one transaction and its
// marker through two failures of a primary, and any number of broken connections.

var outcomeGuards = []string{
	"MarkAnswered", // the marker counts only if the server reported its change before COMMIT was sent
	"MarkStays",    // no statement that could undo that change alone runs before COMMIT
	"NotReused",    // no other transaction gets a marker that is in doubt
	"BarLocks",     // the bar takes the marker's row lock, so it waits until the first attempt has ended
	"BarChanges",   // the bar changes the row, because an update that changes nothing is neither logged nor acknowledged
	"ReadAfterBar", // the marker is read after the bar
	"SameServer",   // on the same connection: after a failure, the examination starts again
	"AckBeforeOK",  // an OK needs a bar that semi-sync has not given up on
	"AckBeforeRun", // so does a replay
	"RowExists",    // a missing marker proves nothing
	"OwnerMatches", // nor does a row that another proxy has taken over
	"NoLoss",       // nothing is concluded after a possible loss or a rewind
	"NoLossAtEnd",  // which the proxy checks after the bar, and not only before
}

const outcomeFailures = 2

// outcomeData is what one server holds.
type outcomeData struct {
	Applied          bool // the first attempt
	Counted          bool // the marker has this transaction's number
	Missing, Foreign bool // the marker's row
}

type outcomePhase uint8

const (
	outcomeWorking outcomePhase = iota
	outcomeMarked
	outcomeInDoubt
	outcomeBarred
	outcomeBarAnswered
	outcomeRead
	outcomeConfirmed
	outcomeReplayed
)

type outcomeState struct {
	Primary, Replica outcomeData
	Open, Marks      bool // the first attempt is open on the primary; it has changed and locked the marker
	Behind           bool // the primary has restarted with less than its replica, which therefore acknowledges nothing
	Lasted           bool // the replica has had the first attempt
	Loss             bool
	Failures         uint8

	Phase          outcomePhase
	Waits, GaveUp  bool // the bar waits for the replica; semi-sync has ended that wait
	Seen           outcomeData
	LossAfterwards bool // the loss came after the client's answer, which R40 does not cover
}

func (s outcomeState) violated() string {
	switch {
	case s.LossAfterwards:
	case s.Phase == outcomeConfirmed && !s.Replica.Applied:
		return "R40: the client got OK for a transaction that no replica has"
	case s.Phase == outcomeReplayed && (s.Lasted || s.Primary.Applied):
		return "R40: a transaction was applied twice"
	}
	return ""
}

func outcomeSteps(without string) steps[outcomeState] {
	return func(s outcomeState, step func(bool, string, func(*outcomeState))) {
		outcomeProxySteps(s, without, step)
		outcomeServerSteps(s, without, step)
	}
}

func outcomeProxySteps(s outcomeState, without string, step func(bool, string, func(*outcomeState))) {
	own := !s.Primary.Missing && !s.Primary.Foreign
	step(s.Phase == outcomeWorking && own, "the transaction changes its marker", func(n *outcomeState) {
		n.Phase, n.Open, n.Marks, n.Loss = outcomeMarked, true, true, false
	})
	step(s.Phase == outcomeWorking && without == "MarkAnswered", "the marker's update fails unnoticed", func(n *outcomeState) {
		n.Phase, n.Open = outcomeMarked, true
	})
	step(s.Phase == outcomeMarked && without == "MarkStays", "ROLLBACK TO SAVEPOINT", func(n *outcomeState) { n.Marks = false })
	step(s.Phase == outcomeMarked, "COMMIT is sent, and no answer comes", func(n *outcomeState) { n.Phase = outcomeInDoubt })
	step(s.Phase == outcomeInDoubt && without == "NotReused" && !s.Marks, "another transaction commits with the marker", func(n *outcomeState) {
		n.Primary.Counted = true
	})
	step(s.Phase == outcomeInDoubt && without == "ReadAfterBar", "the proxy reads the marker early", func(n *outcomeState) { n.Seen = s.Primary })
	step(s.Phase == outcomeInDoubt && (!s.Marks || without == "BarLocks") && (!s.Loss || without == "NoLoss"), "the bar runs", func(n *outcomeState) {
		n.Phase, n.Waits, n.GaveUp = outcomeBarred, own && without != "BarChanges", false
	})
	step(s.Phase == outcomeBarred && !s.Waits, "the bar gets OK", func(n *outcomeState) { n.Phase = outcomeBarAnswered })
	step(s.Phase == outcomeBarAnswered, "the proxy reads the marker", func(n *outcomeState) {
		n.Phase = outcomeRead
		if without != "ReadAfterBar" {
			n.Seen = s.Primary
		}
	})
	step(s.Phase >= outcomeBarred && s.Phase <= outcomeRead, "the examination starts again", func(n *outcomeState) { n.Phase = outcomeInDoubt })
	proven := s.Phase == outcomeRead && (!s.Seen.Missing || without == "RowExists") && (!s.Seen.Foreign || without == "OwnerMatches") &&
		(!s.Loss || without == "NoLoss" || without == "NoLossAtEnd")
	step(proven && s.Seen.Counted && (!s.GaveUp || without == "AckBeforeOK"), "the client gets OK", func(n *outcomeState) { n.Phase = outcomeConfirmed })
	step(proven && !s.Seen.Counted && (!s.GaveUp || without == "AckBeforeRun"), "the proxy replays", func(n *outcomeState) { n.Phase = outcomeReplayed })
}

func outcomeServerSteps(s outcomeState, without string, step func(bool, string, func(*outcomeState))) {
	// The commit is visible before its acknowledgement here, as after a KILL, a timeout or crash recovery.
	step(s.Open && s.Phase >= outcomeInDoubt, "the first COMMIT arrives, or its frozen server wakes", func(n *outcomeState) {
		n.Primary.Applied, n.Primary.Counted, n.Open, n.Marks = true, s.Primary.Counted || s.Marks, false, false
	})
	step(s.Open, "the server rolls the first attempt back", func(n *outcomeState) { n.Open, n.Marks = false, false })
	step(!s.Behind, "the replica acknowledges", func(n *outcomeState) {
		n.Replica, n.Waits, n.Lasted = s.Primary, false, s.Lasted || s.Primary.Applied
	})
	step(s.Waits, "semi-sync is off, times out or shuts down", func(n *outcomeState) { n.Waits, n.GaveUp = false, true })
	step(!s.Marks, "an administrator deletes the marker", func(n *outcomeState) { n.Primary.Missing, n.Primary.Counted = true, false })
	for _, counted := range []bool{false, true} {
		step(!s.Marks, "a proxy with a wrong clock takes the row over", func(n *outcomeState) {
			n.Primary.Missing, n.Primary.Foreign, n.Primary.Counted = false, true, counted
		})
	}
	fail := func(what string, f func(*outcomeState)) {
		step(s.Failures < outcomeFailures, what, func(n *outcomeState) {
			n.Failures, n.Open, n.Marks, n.Waits = s.Failures+1, false, false, false
			f(n)
			if (s.Phase == outcomeBarred || s.Phase == outcomeBarAnswered) && without != "SameServer" {
				n.Phase = outcomeInDoubt
			}
		})
	}
	// Whatever the old primary commits after a failover stays there, because its replicas have left it (R19).
	fail("a lossless failover", func(n *outcomeState) { n.Primary, n.Behind = s.Replica, false })
	fail("the primary restarts with its whole binary log", func(*outcomeState) {})
	fail("the primary restarts without the end of its binary log", func(n *outcomeState) {
		n.Primary, n.Behind = outcomeData{}, s.Replica != outcomeData{}
	})
	fail("a failover with a loss, or a rewind", func(n *outcomeState) {
		n.Primary, n.Replica, n.Behind, n.Loss, n.LossAfterwards = outcomeData{}, outcomeData{}, false, true, s.Phase >= outcomeConfirmed
	})
}
