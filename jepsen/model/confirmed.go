package model

// This file models the position up to which a proxy has confirmed commits (R39). Positions count the primary's writes. A client
// may get its OK at any time, which stands for an unmanaged replica, a KILL and semi-sync that is off.

var confirmedGuards = []string{
	"OnlyConfirmed",    // the proxy notes the commits that it confirms, and not the end of the binary log
	"BeatReports",      // a heartbeat carries the position
	"StopReports",      // so does the answer to the stop order
	"LeaveReports",     // and the last request of a process that is reloaded
	"GrantReturns",     // a proxy keeps what the leader knows, for the next leader
	"StopIsStored",     // the switch stores the position for a leader that hears no proxy
	"FailoverCompares", // a lossless failover needs a candidate with the position
	"RestartCompares",  // so does a restarted primary
	"LossEnds",         // an accepted loss ends the keepers' position
	"EraCompared",      // the leader ignores a position from before that loss
	"ProxyForgets",     // the proxy drops its position when it learns of the new era
}

const confirmedWrites = 3

// confirmedCopies are the places that hold a confirmed position.
type confirmedCopies struct{ Proxy, Leader, Record uint8 }

type confirmedState struct {
	Written, Replica, Confirmed uint8
	Dead, Stopped               bool
	Accepted, Stale             bool // a loss was accepted; the proxy has not heard of that

	Known confirmedCopies
	Owed  confirmedCopies // follows Confirmed along the same ways, whatever the guards are

	Lost, Refused bool
}

func (s confirmedState) violated() string {
	switch {
	case s.Lost:
		return "R39: a server opened without a write that a proxy had reported as confirmed"
	case s.Refused:
		return "R39: a server was refused although it has every confirmed write"
	}
	return ""
}

func confirmedSteps(without string) steps[confirmedState] {
	return func(s confirmedState, step func(bool, string, func(*confirmedState))) {
		// both changes Owed, and also Known unless the guard is removed.
		both := func(n *confirmedState, guard string, f func(*confirmedCopies)) {
			f(&n.Owed)
			if guard == "" || without != guard {
				f(&n.Known)
			}
		}
		report := func(n *confirmedState, guard string) {
			if !s.Stale {
				both(n, guard, func(c *confirmedCopies) { c.Leader = max(c.Leader, c.Proxy) })
			} else if without == "EraCompared" {
				n.Known.Leader = max(n.Known.Leader, n.Known.Proxy)
			}
		}
		store := func(n *confirmedState) {
			n.Stopped = true
			both(n, "StopIsStored", func(c *confirmedCopies) { c.Record = max(c.Record, c.Leader) })
		}
		judge := func(n *confirmedState, has uint8, guard string) {
			opens := has >= max(s.Known.Leader, s.Known.Record) || without == guard
			n.Lost, n.Refused = opens && has < max(s.Owed.Leader, s.Owed.Record), !opens && has >= s.Confirmed
		}
		step(!s.Dead && !s.Stopped && s.Written < confirmedWrites, "write", func(n *confirmedState) { n.Written++ })
		step(!s.Dead && s.Replica < s.Written, "the replica receives", func(n *confirmedState) { n.Replica++ })
		step(!s.Stopped && !s.Stale && s.Confirmed < s.Written, "a client gets OK", func(n *confirmedState) {
			n.Confirmed++
			both(n, "", func(c *confirmedCopies) { c.Proxy = max(c.Proxy, n.Confirmed) })
			if without == "OnlyConfirmed" {
				n.Known.Proxy = s.Written
			}
		})
		step(true, "a heartbeat arrives", func(n *confirmedState) { report(n, "BeatReports") })
		step(true, "a grant arrives", func(n *confirmedState) {
			n.Stale = false
			if s.Stale {
				both(n, "ProxyForgets", func(c *confirmedCopies) { c.Proxy = 0 })
			}
			both(n, "GrantReturns", func(c *confirmedCopies) { c.Proxy = max(c.Proxy, c.Leader, c.Record) })
		})
		step(true, "the proxy is reloaded", func(n *confirmedState) {
			report(n, "LeaveReports")
			n.Known.Proxy, n.Owed.Proxy = 0, 0
		})
		step(true, "the proxy crashes", func(n *confirmedState) { n.Known.Proxy, n.Owed.Proxy = 0, 0 })
		step(true, "another keeper leads", func(n *confirmedState) { n.Known.Leader, n.Owed.Leader = 0, 0 })
		step(!s.Dead, "the primary dies", func(n *confirmedState) { n.Dead = true })
		step(!s.Stopped, "the proxy answers the stop order", func(n *confirmedState) {
			report(n, "StopReports")
			store(n)
		})
		step(!s.Stopped, "the silent proxy's lease ends", store)
		step(s.Stopped, "the switch is rolled back", func(n *confirmedState) { n.Stopped = false })
		step(s.Stopped, "the candidate is judged", func(n *confirmedState) { judge(n, s.Replica, "FailoverCompares") })
		for image := range s.Written + 1 {
			step(s.Dead, "the primary restarts from an image, and is judged", func(n *confirmedState) { judge(n, image, "RestartCompares") })
		}
		step(s.Dead && !s.Accepted, "an operator accepts the loss", func(n *confirmedState) {
			n.Written, n.Confirmed = s.Replica, min(s.Confirmed, s.Replica)
			n.Dead, n.Stopped, n.Accepted, n.Stale = false, false, true, true
			both(n, "LossEnds", func(c *confirmedCopies) { c.Leader, c.Record = 0, 0 })
		})
	}
}
