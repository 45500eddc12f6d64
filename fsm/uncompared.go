package fsm

import "slices"

// Uncompared reports whether a failover has replaced a MariaDB server, and the server has been neither compared nor rebuilt
// since. Its GTIDs do not prove its rows: crash recovery can leave an XA COMMIT ONE PHASE prepared, and can keep the effect
// of a TRUNCATE that is in no binary log. It is false without verify_every, because no comparison would end it.
func Uncompared(s *State, address string) (found bool) {
	eachBy(s.txn(), tableSwitches, byOldPrimary, key(address, KindFailover), func(failover *Switch) bool {
		g := s.Group(failover.Group)
		if g == nil || g.Removed || !slices.Contains(g.Datasources, address) {
			return true
		}
		comparesAfterFailover := !g.IsMySQL() && g.Settings.VerifyEvery > 0 && len(g.Datasources) > 1
		replaced := failover.Committed() && len(failover.Steps) > 0
		found = comparesAfterFailover && replaced && !VerificationOf(s, g).checkedSince(address, failover.Steps[0].Time)
		return !found
	})
	return found
}

// checkedSince reports whether a server was rebuilt after a time, or was in a run over all tables, whatever the result.
func (v Verification) checkedSince(address string, at int64) bool {
	agreed := slices.ContainsFunc(v.Agreed, func(a Agreement) bool { return a.Address == address && a.At > at })
	return agreed || v.Full.Started > at && (!v.Full.Skips(address) || v.Complete > at)
}
