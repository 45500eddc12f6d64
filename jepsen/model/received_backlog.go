package model

// This file models a lagging replica that receives before it has applied its backlog (R53). Positions count the primary's
// writes. As on MariaDB, a receiver that starts without a running applier deletes the relay log. No order resumes the replica.

var backlogGuards = []string{
	"KeptFirst",       // the relay log is kept before the receiver's start deletes it
	"KeptOnDisk",      // the agent's next process knows the kept log
	"LongerStays",     // a partly fetched relay log does not replace the kept one
	"KeptUntilBack",   // the kept log stays until the relay log has as much
	"KeptApplied",     // a failover applies the kept log
	"SourceAdmitted",  // the backlog is fetched again only from a process that has passed R29
	"SourceHasLogs",   // and that has not purged it
	"StopOnDisk",      // a failover's stop outlasts the agent's process
	"GrantResumes",    // the recorded rollback ends that stop
	"ReceiverIsFirst", // the receiver does not wait for the applier
}

const backlogWrites = 3

type backlogState struct {
	Written, Purged, Acknowledged uint8
	Dead, Forked                  bool // Forked: restarted with other transactions under the same GTIDs, so R29 refuses it

	Applied, Relay, Kept uint8
	NoReceiver           bool
	NoApplier            bool
	Checked              bool // the source may send the backlog again
	Stopped              bool // in the agent's memory

	Failover bool
	Counted  uint8 // what the replica has told that failover
	Wrong    string
}

func (s backlogState) violated() string { return s.Wrong }

func backlogSteps(without string) steps[backlogState] {
	return func(s backlogState, step func(bool, string, func(*backlogState))) {
		serves := !s.Dead && !s.Forked
		step(serves && s.Written < backlogWrites, "write", func(n *backlogState) { n.Written++ })
		step(serves && s.Purged < s.Relay && s.Kept == 0 && !s.Checked, "the primary purges", func(n *backlogState) { n.Purged = s.Relay })
		step(serves && s.NoReceiver && s.NoApplier && !s.Checked, "the primary returns with another history", func(n *backlogState) { n.Forked = true })
		step(!s.Dead, "the primary is lost for good", func(n *backlogState) { n.Dead = true })
		step(!s.Dead && !s.NoReceiver && s.Relay < s.Written, "receive and acknowledge", func(n *backlogState) {
			n.Relay++
			n.Acknowledged = max(s.Acknowledged, n.Relay)
			if s.Forked && s.Relay < s.Acknowledged || s.Relay < s.Purged {
				n.Wrong = "R53: the replica gave up its backlog for a primary that cannot send it"
			}
		})
		step(!s.NoApplier && s.Applied < s.Relay, "apply", func(n *backlogState) { n.Applied++ })
		step(true, "the replica restarts", func(n *backlogState) { n.NoReceiver, n.NoApplier, n.Checked = true, true, false })
		step(true, "its agent restarts", func(n *backlogState) {
			n.Checked, n.Stopped = false, s.Stopped && without != "StopOnDisk"
			if without == "KeptOnDisk" {
				n.Kept = 0
			}
		})
		s.receiveAgain(without, step)
		s.failOver(without, step)
	}
}

// receiveAgain offers the agent's steps towards a running receiver. One of them must be possible beside a sound primary.
func (s backlogState) receiveAgain(without string, step func(bool, string, func(*backlogState))) {
	due := s.NoReceiver && !s.Stopped && (without != "ReceiverIsFirst" || s.Applied == s.Relay)
	admitted := !s.Forked || without == "SourceAdmitted"
	hasLogs := s.Purged <= s.Applied || without == "SourceHasLogs"
	starts := due && !s.NoApplier
	keeps := due && s.NoApplier && !s.Dead && admitted && hasLogs
	step(starts, "the receiver starts beside the applier", func(n *backlogState) { n.NoReceiver = false })
	step(keeps, "the source is checked, and the relay log kept", func(n *backlogState) {
		n.Checked = true
		if without != "KeptFirst" && (s.Relay > s.Kept || without == "LongerStays") {
			n.Kept = s.Relay
		}
	})
	step(due && s.Checked, "both threads start, which deletes the relay log", func(n *backlogState) {
		n.Relay, n.NoReceiver, n.NoApplier, n.Checked = s.Applied, false, false, false
	})
	step(!s.NoReceiver && (s.Relay >= s.Kept || without == "KeptUntilBack"), "the kept log is deleted", func(n *backlogState) { n.Kept = 0 })
	step(s.NoApplier && !s.Checked && s.Applied < s.Relay, "apply without receiving", func(n *backlogState) { n.Applied++ })
	sound := !s.Dead && !s.Forked && !s.Failover && s.Purged <= s.Applied
	step(sound && s.NoReceiver && !starts && !keeps, "the agent has no step", func(n *backlogState) {
		n.Wrong = "R53: commits wait for an applier, or for an order"
	})
}

func (s backlogState) failOver(without string, step func(bool, string, func(*backlogState))) {
	step(!s.Failover, "a failover stops the receiver", func(n *backlogState) {
		n.Failover, n.Stopped, n.NoReceiver, n.Checked, n.Counted = true, true, true, false, s.Relay
		if without != "KeptApplied" {
			n.Counted = max(s.Relay, s.Kept)
		}
	})
	step(s.NoReceiver && !s.Checked && s.Applied == s.Relay && s.Kept > s.Relay, "the kept log is put back", func(n *backlogState) {
		n.Relay, n.NoApplier = s.Kept, true
	})
	step(s.Failover, "the rollback is recorded", func(n *backlogState) {
		n.Failover, n.Counted, n.Stopped = false, 0, s.Stopped && without == "GrantResumes"
	})
	step(s.Failover && s.Applied >= s.Counted && s.Applied < s.Acknowledged, "the failover commits", func(n *backlogState) {
		n.Wrong = "R53: a failover ended without a write that was acknowledged"
	})
}
