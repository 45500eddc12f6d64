package model

import "fmt"

// This file models the zone rule (R30). Server 0 is in one zone, servers 1 and 2 in another, and the zone of server 3 is
// unknown to the keepers: it is in fact that of server 0. Positions count the primary's writes. Agents act on the record
// with a delay; acks.go models the delay's details. A switch is one step, which loses nothing by R19 and R27.

var zoneGuards = []string{
	"ZoneCompared",   // a replica in the primary's zone does not join
	"UnknownIsNear",  // a server without a zone is not outside
	"CommitRezones",  // the commit makes the new primary's neighbours leave
	"RuleRezones",    // so does the entry that turns the rule on
	"LeavesStopped",  // a replica leaves the record only after it has stopped acknowledging
	"LeavesHandedOn", // and only after a member has what the primary had then
}

const (
	zoneServers  = 4
	zoneWrites   = 1
	zoneChanges  = 2 // of the rule
	zoneSwitches = 1
)

var (
	trueZone  = [zoneServers]uint8{1, 2, 2, 1}
	knownZone = [zoneServers]uint8{1, 2, 2, 0} // 0: unknown
)

type zoneState struct {
	Primary           uint8
	Rule              bool
	Changes, Switches uint8
	Row               [zoneServers]acksRow
	Acks              [zoneServers]bool // the replica acknowledges the current primary
	Has               [zoneServers]uint8

	// Owed is the last acknowledged write. Covered is the last that was acknowledged while the rule was in force: from the
	// commit of a switch, or from the time when every replica that is apart had left the record.
	Owed, Covered uint8
	InForce       bool
}

func (s zoneState) violated() string {
	var recorded, outside uint8
	for i := range uint8(zoneServers) {
		if s.Row[i] != unrecorded {
			recorded = max(recorded, s.Has[i])
			if trueZone[i] != trueZone[s.Primary] {
				outside = max(outside, s.Has[i])
			}
		}
	}
	switch {
	case recorded < s.Owed:
		return "R30: no recorded replica has an acknowledged write, so a failover would lose it"
	case outside < s.Covered:
		return "R30: the loss of the primary's zone would lose an acknowledged write"
	}
	return ""
}

// apart is the keepers' view of a replica under the rule.
func (s *zoneState) apart(i uint8, without string) bool {
	here, there := knownZone[s.Primary], knownZone[i]
	unknown := here == 0 || there == 0
	return s.Rule && (unknown && without != "UnknownIsNear" || !unknown && here == there)
}

// rezone makes the recorded replicas that are apart leave.
func (s *zoneState) rezone(without string) {
	for i := range uint8(zoneServers) {
		if s.Row[i] == recorded && s.apart(i, without) {
			s.Row[i] = leaving
		}
	}
}

// held reports whether a member has all that the primary has.
func (s *zoneState) held() bool {
	for i := range zoneServers {
		if s.Row[i] == recorded && s.Has[i] == s.Has[s.Primary] {
			return true
		}
	}
	return false
}

func zoneSteps(without string) steps[zoneState] {
	return func(s zoneState, step func(bool, string, func(*zoneState))) {
		written, left := s.Has[s.Primary], true
		step(written < zoneWrites, "write", func(n *zoneState) { n.Has[s.Primary]++ })
		step(s.Changes < zoneChanges, "the rule is turned on or off", func(n *zoneState) {
			n.Rule, n.Changes, n.InForce, n.Covered = !s.Rule, s.Changes+1, false, 0
			if without != "RuleRezones" {
				n.rezone(without)
			}
		})
		for i := range uint8(zoneServers) {
			if i == s.Primary {
				continue
			}
			on := func(what string) string { return fmt.Sprintf("%d %s", i, what) }
			apart := s.apart(i, without)
			left = left && s.Row[i] != leaving
			step(s.Row[i] != recorded && (!apart || without == "ZoneCompared"), on("joins"), func(n *zoneState) { n.Row[i] = recorded })
			step(true, on("acts on the record"), func(n *zoneState) { n.Acks[i] = s.Row[i] == recorded })
			step(s.Has[i] < written, on("receives"), func(n *zoneState) {
				n.Has[i] = written
				if s.Acks[i] && s.Owed < written {
					n.Owed = written
					if s.InForce {
						n.Covered = written
					}
				}
			})
			step(s.Row[i] == leaving && (!s.Acks[i] || without == "LeavesStopped") && (s.held() || without == "LeavesHandedOn"), on("has left"),
				func(n *zoneState) { n.Row[i] = unrecorded })
			step(s.Switches < zoneSwitches && s.Row[i] == recorded && s.Has[i] == written, on("becomes the primary"), func(n *zoneState) {
				n.Primary, n.Switches, n.Row[i], n.Acks = i, s.Switches+1, unrecorded, [zoneServers]bool{} // a replica follows anew
				n.Owed, n.Covered, n.InForce = 0, 0, s.Rule
				if !n.apart(s.Primary, without) {
					n.Row[s.Primary] = recorded
				}
				if without != "CommitRezones" {
					n.rezone(without)
				}
			})
		}
		step(s.Rule && !s.InForce && left, "status finds no replica leaving", func(n *zoneState) { n.InForce = true })
	}
}
