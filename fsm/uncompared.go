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
func Uncompared(s *State, address string) bool {
	return replacedUnless(s, address, func(v Verification, failed int64) bool {
		return v.checkedSince(address, failed) || v.RecentCheckOf(address).At > failed
	})
}

// NotFullyCompared is like Uncompared, but only a rebuild or a run over all tables ends it.
func NotFullyCompared(s *State, address string) bool {
	return replacedUnless(s, address, func(v Verification, failed int64) bool { return v.checkedSince(address, failed) })
}

// replacedUnless reports whether a failover has replaced a server that needs a comparison for that, and is not checked since.
func replacedUnless(s *State, address string, checked func(v Verification, failed int64) bool) (found bool) {
	eachBy(s.txn(), tableSwitches, byOldPrimary, key(address, KindFailover), func(failover *Switch) bool {
		g := s.Group(failover.Group)
		if g == nil || g.Removed || !slices.Contains(g.Datasources, address) {
			return true
		}
		comparesAfterFailover := !g.IsMySQL() && g.Settings.VerifyEvery > 0 && len(g.Datasources) > 1
		replaced := failover.Committed() && len(failover.Steps) > 0
		found = comparesAfterFailover && replaced && !checked(VerificationOf(s, g), failover.Steps[0].Time)
		return !found
	})
	return found
}

// checkedSince reports whether a server was rebuilt after a time, or was in a run over all tables, whatever the result.
func (v Verification) checkedSince(address string, at int64) bool {
	agreed := slices.ContainsFunc(v.Agreed, func(a Agreement) bool { return a.Address == address && a.At > at })
	return agreed || v.Full.Started > at && (!v.Full.Skips(address) || v.Complete > at)
}
