package fsm

import "slices"

// RecentPass is an open comparison of the tables that some servers wrote shortly before they crashed. The zero value means none.
type RecentPass struct {
	Servers []ServerStart // their processes since the crashes
	Started int64
	Cursor  string // where the primary's agent goes on
}

// RecentCheck says that a RecentPass has found the primary's rows on a server's process.
type RecentCheck struct {
	Server ServerStart
	At     int64 // the start of the pass
}

// RecentCheckOf returns a server's last RecentCheck, or the zero value.
func (v Verification) RecentCheckOf(address string) RecentCheck {
	for _, c := range v.RecentChecks {
		if c.Server.Address == address {
			return c
		}
	}
	return RecentCheck{}
}

// Uncompared reports whether a failover has replaced a MariaDB server, and the server has been neither rebuilt nor compared
// since, not even in its recently written tables. Its GTIDs do not prove its rows: crash recovery can leave an XA COMMIT ONE
// PHASE prepared, and can keep the effect of a TRUNCATE that is in no binary log. It is false without verify_every, because
// no comparison would end it.
func Uncompared(s *State, address string) bool { return len(UncomparedFailovers(s, address)) > 0 }

// UncomparedFailovers returns the start times of the failovers for which a server is Uncompared.
func UncomparedFailovers(s *State, address string) []int64 {
	return uncheckedFailovers(s, address, func(v Verification, failed int64) bool {
		return v.checkedSince(address, failed) || v.RecentCheckOf(address).At > failed
	})
}

// NotFullyCompared is like Uncompared, but only a rebuild or a run over all tables ends it.
func NotFullyCompared(s *State, address string) bool {
	return len(uncheckedFailovers(s, address, func(v Verification, failed int64) bool { return v.checkedSince(address, failed) })) > 0
}

func uncheckedFailovers(s *State, address string, checked func(v Verification, failed int64) bool) (times []int64) {
	eachBy(s.txn(), tableSwitches, byOldPrimary, key(address, KindFailover), func(failover *Switch) bool {
		g := s.Group(failover.Group)
		if g == nil || g.Removed || !slices.Contains(g.Datasources, address) {
			return true
		}
		comparesAfterFailover := !g.IsMySQL() && g.Settings.VerifyEvery > 0 && len(g.Datasources) > 1
		replaced := failover.Committed() && len(failover.Steps) > 0
		if comparesAfterFailover && replaced && !checked(VerificationOf(s, g), failover.Steps[0].Time) {
			times = append(times, failover.Steps[0].Time)
		}
		return true
	})
	return times
}

// checkedSince reports whether a server was rebuilt after a time, or was in a run over all tables, whatever the result.
func (v Verification) checkedSince(address string, at int64) bool {
	agreed := slices.ContainsFunc(v.Agreed, func(a Agreement) bool { return a.Address == address && a.At > at })
	return agreed || v.Full.Started > at && (!v.Full.Skips(address) || v.Complete > at)
}
