package stops

import (
	"slices"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// Work is something that zero or a host does to a group's servers.
type Work int

// The work that asks before it begins. Each is a column of the table, and a row.
const (
	Lookup    Work = iota // any answer that relies on the primary, such as which binary logs are needed
	Clone                 // of the server, as the recipient
	Backup                // a full one
	Restart               // that the keepers order
	NewUUID               // zeroctl repair uuid, which runs as a Restart
	HandsOff              // the way into server maintenance
	HostStop              // a reboot, or a stop of the server's unit
	Rewind                // or a standby's first copy
	Verify                // a comparison of rows
	Passwords             // a step of their rotation

	columns = iota
)

// The states of a group that are only rows. The state machine decides when they begin. Several can hold for one rewind.
const (
	frozen          Work = columns + iota
	switching            // a switchover or a failover
	rewindSwaps          // the primary may have either history
	rewindUndecided      // before its commit point
	rewindHolds          // writes are closed

	rows = columns + iota
)

// effect is what work under way means for new work. The zero value is an empty cell, which a test refuses.
type effect int

const (
	goes    effect = iota + 1
	refused        // anywhere in the group
	same           // refused on the same server
	other          // refused on every other server, so that a group runs one at a time
	last           // refused on the last replica that acknowledges, whatever the policy and the flags
	either         // same or last
	waits          // the new work goes on by itself afterwards
	cancels        // the new work ends it, if it needs that server
)

// table has a row for the work under way. Its columns are the new work:
// Lookup, Clone, Backup, Restart, NewUUID, HandsOff, HostStop, Rewind, Verify, Passwords.
var table = [rows][columns]effect{
	frozen:          {refused, refused, refused, refused, refused, goes, goes, refused, waits, goes},
	switching:       {refused, refused, refused, refused, refused, goes, waits, refused, waits, waits},
	rewindSwaps:     {refused, refused, refused, refused, refused, goes, goes, goes, waits, goes},
	rewindUndecided: {goes, refused, goes, goes, refused, goes, goes, goes, goes, waits},
	rewindHolds:     {goes, goes, goes, goes, goes, goes, goes, goes, waits, goes},
	Rewind:          {goes, goes, goes, goes, refused, goes, goes, goes, goes, goes},

	Clone:    {goes, other, same, refused, either, same, cancels, refused, goes, waits},
	Backup:   {goes, cancels, same, refused, cancels, goes, cancels, goes, goes, waits},
	Restart:  {goes, last, goes, refused, last, goes, waits, goes, goes, goes},
	HandsOff: {goes, either, goes, refused, either, goes, goes, goes, goes, goes},
	HostStop: {goes, last, goes, refused, either, goes, waits, goes, goes, goes},

	Lookup: hindersNothing, NewUUID: hindersNothing, Verify: hindersNothing, Passwords: hindersNothing,
}

var hindersNothing = [columns]effect{goes, goes, goes, goes, goes, goes, goes, goes, goes, goes}

// InTheWay lists the jobs that refuse new work on a server, or that the work waits for. Work on the whole group has no address.
func (g Group) InTheWay(work Work, address string) []Job {
	return slices.DeleteFunc(g.jobs(), func(j Job) bool { return !g.hinders(j, work, address) })
}

func (g Group) hinders(j Job, work Work, address string) bool {
	here := j.Address == address
	switch table[j.Work][work] {
	case refused, waits:
		return true
	case same:
		return here
	case other:
		return !here
	case last:
		return !here && g.isLast(address)
	case either:
		return here || g.isLast(address)
	default:
		return false
	}
}

// Obstacle returns the first job of [Group.InTheWay] as an api error, or nil.
func (g Group) Obstacle(work Work, address string) error {
	jobs := g.InTheWay(work, address)
	if len(jobs) == 0 {
		return nil
	}
	code, fact, advice := jobs[0].words(g.HostGroup)
	switch table[jobs[0].Work][work] {
	case waits:
		return api.Errorf(code, "%s", fact)
	case other:
		return api.Errorf(code, "%s, and host group %s runs one at a time: %s", fact, g.Name, advice)
	default:
		return api.Errorf(code, "%s: %s", fact, advice)
	}
}

// Settled is [Group.Obstacle] for the state of the whole group alone: a freeze, a switch or a rewind.
func Settled(g *fsm.HostGroup, work Work) error { return Group{HostGroup: g}.Obstacle(work, "") }
