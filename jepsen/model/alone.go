package model

// This file models a primary that writes without its replica (R44). Positions count the primary's writes, and its binary log is
// synced. The keepers may be silent for any time, as under failsafe.

var aloneGuards = []string{
	"RecordFirst",        // the agent turns semi-sync off only for a grant, also under failsafe
	"FixedInFailover",    // the record does not change while a failover is open
	"AloneBars",          // no lossless failover begins while the record says alone or restoring
	"GrantsInOrder",      // the agent ignores a grant that is older than one on which it has acted
	"OnBeforeTarget",     // the position to reach is read after the agent has acted on restoring
	"TargetOfThisTry",    // a position from an earlier restoring does not count
	"TargetAfterRestart", // nor does one of an earlier server process, because crash recovery commits more (R34)
	"CaughtUp",           // the record is cleared only when the replica has that position
	"KeepsItsLog",        // the primary restarts without init_rpl_role=SLAVE
	"ReopensByRecord",    // a restarted primary waits for its replica unless the record bars that replica
	"LossIsStated",       // a forced failover records that writes may be lost
	"KeepersSpeakLast",   // a marker or a reader counts on the primary alone only by a later answer of the keepers (R40, R41)
	"NotWhileRestoring",  // that answer must not say restoring
	"ThawAssumesAlone",   // restored keepers begin with restoring
}

const (
	aloneWrites   = 2
	aloneVersions = 4
)

type aloneMode uint8

const (
	paired aloneMode = iota
	writesAlone
	catchesUp
)

// aloneRecord is the keepers' record, or its copy in a grant.
type aloneRecord struct {
	Mode    aloneMode
	Version uint8
}

type aloneState struct {
	Written, Replica uint8
	Owed             uint8 // a client or a reader has seen this much
	Read             uint8 // a proxy has read this much on the primary, and has told nobody yet
	Off, Dead        bool

	Record           aloneRecord
	Late             aloneRecord // a grant on its way, which may be delivered any number of times
	Acted            uint8
	Target, TargetOf uint8 // TargetOf is a version of the record; 0: no position was read

	Failover, Forced, Lost bool
}

func (s aloneState) violated() string {
	if s.Lost || s.Written < s.Owed {
		return "R44: a write that a client or a reader has seen is gone, and no operator was told"
	}
	return ""
}

func aloneSteps(without string) steps[aloneState] {
	return func(s aloneState, step func(bool, string, func(*aloneState))) {
		mode, runs := s.Record.Mode, !s.Dead
		record := func(may bool, what string, to aloneMode) {
			free := !s.Failover || without == "FixedInFailover"
			step(may && free && s.Record.Version < aloneVersions, what, func(n *aloneState) { n.Record = aloneRecord{to, s.Record.Version + 1} })
		}
		step(runs && s.Written < aloneWrites, "write", func(n *aloneState) { n.Written++ })
		step(runs && s.Replica < s.Written, "the replica receives", func(n *aloneState) { n.Replica++ })
		step(runs && (s.Off || s.Replica == s.Written), "the clients get OK", func(n *aloneState) { n.Owed = s.Written })

		record(mode != writesAlone, "the keepers record alone", writesAlone)
		record(mode == writesAlone, "the keepers record restoring", catchesUp)
		record(without != "ThawAssumesAlone", "the keepers are restored", catchesUp)
		record(without == "ThawAssumesAlone", "the keepers are restored", paired)
		step(runs && without == "RecordFirst", "the agent stops waiting", func(n *aloneState) { n.Off = true })
		step(true, "a grant is delayed", func(n *aloneState) { n.Late = s.Record })
		for _, grant := range []aloneRecord{s.Record, s.Late} {
			step(runs && (grant.Version >= s.Acted || without == "GrantsInOrder"), "the agent acts on a grant", func(n *aloneState) {
				n.Acted, n.Off = grant.Version, grant.Mode == writesAlone
			})
		}
		waits := !s.Off && (s.Acted == s.Record.Version || without == "OnBeforeTarget")
		step(runs && mode == catchesUp && waits, "the keepers read the position", func(n *aloneState) { n.Target, n.TargetOf = s.Written, s.Record.Version })
		current := s.TargetOf == s.Record.Version || s.TargetOf != 0 && without == "TargetOfThisTry"
		record(mode == catchesUp && current && (s.Replica >= s.Target || without == "CaughtUp"), "the keepers clear the record", paired)

		answer := mode
		if without == "KeepersSpeakLast" {
			answer = s.Late.Mode
		}
		step(runs, "a proxy reads a marker or the binary log", func(n *aloneState) { n.Read = s.Written })
		step(answer == writesAlone || answer == catchesUp && without == "NotWhileRestoring", "the proxy passes it on", func(n *aloneState) {
			n.Owed = max(s.Owed, s.Read)
		})

		step(runs, "the primary dies", func(n *aloneState) { n.Dead = true })
		admitted := mode != paired || s.Replica == s.Written || without == "ReopensByRecord"
		step(s.Dead && !s.Failover && admitted, "the primary reopens, and clients read", func(n *aloneState) {
			n.Dead, n.Off, n.Owed = false, false, s.Written
			if without != "TargetAfterRestart" {
				n.Target, n.TargetOf = 0, 0
			}
			if without == "KeepsItsLog" {
				n.Written, n.Owed = s.Replica, s.Owed
			}
		})
		step(!s.Failover && (mode == paired || without == "AloneBars"), "a lossless failover begins", func(n *aloneState) { n.Failover = true })
		step(!s.Failover, "an operator forces a failover", func(n *aloneState) { n.Failover, n.Forced = true, true })
		step(s.Failover, "the failover rolls back", func(n *aloneState) { n.Failover, n.Forced = false, false })
		stated := s.Forced && mode != paired && without != "LossIsStated"
		step(s.Failover && s.Dead, "the failover commits", func(n *aloneState) { n.Lost = s.Replica < s.Owed && !stated })
	}
}
