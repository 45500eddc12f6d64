package fsm

import "slices"

// Doubt is a period in which a server may have had other rows than its host group. It outlasts the difference, because the
// server's full backups do.
type Doubt struct {
	Address string
	From    int64 // 0: unknown
	Until   int64 // 0: the server still differs
}

// Agreement is the start of a server's last comparison without a difference, or the end of its last rebuild.
type Agreement struct {
	Address string
	At      int64
}

// Doubted reports whether a server may have had other rows than its host group at a time.
func (v Verification) Doubted(address string, at int64) bool {
	return slices.ContainsFunc(v.Doubts, func(d Doubt) bool {
		return d.Address == address && d.From <= at && (d.Until == 0 || at <= d.Until)
	})
}

// UnloggedUntil returns the time before which a full backup may lack rows that are in no binary log, or 0. A load may go on after
// it was noticed, so that time moves on to the end of the replicas' difference.
func (v Verification) UnloggedUntil() int64 {
	until := v.Unlogged
	for _, d := range v.Doubts {
		if v.Unlogged != 0 && d.From <= v.Unlogged {
			until = max(until, d.Until)
		}
	}
	return until
}

// differs reports whether a server has drifted, or differs from the primary where no server counts as drifted.
func (v Verification) differs(g *HostGroup, address string) bool {
	return slices.Contains(g.Datasources, address) && slices.ContainsFunc(v.Differences, func(d Difference) bool {
		own, primary := d.SideOf(address), d.SideOf(g.Primary())
		return slices.Contains(d.Drifted, address) || len(d.Drifted) == 0 && min(own, primary) >= 0 && own != primary
	})
}

func (v *Verification) noteAgreement(g *HostGroup, address string, at int64) {
	v.Agreed = append(slices.DeleteFunc(slices.Clone(v.Agreed), func(a Agreement) bool {
		return a.Address == address || !slices.Contains(g.Datasources, a.Address)
	}), Agreement{address, at})
}

// noteFullRun records the servers on which the last run over all tables has compared everything and found nothing.
func (v *Verification) noteFullRun(g *HostGroup) {
	for _, s := range v.Full.Servers {
		open := func(d Difference) bool { return len(d.Drifted) == 0 || slices.Contains(d.Drifted, s.Address) }
		if len(v.Full.Uncompared) == 0 && !v.Full.Skips(s.Address) && !slices.ContainsFunc(v.Differences, open) {
			v.noteAgreement(g, s.Address, v.Full.Started)
		}
	}
}

// noteDoubts begins and ends the periods after a change of the differences. A full list loses its oldest ended period.
func (v *Verification) noteDoubts(g *HostGroup, now int64) {
	v.Doubts = slices.Clone(v.Doubts)
	for i, d := range v.Doubts {
		if d.Until == 0 && !v.differs(g, d.Address) {
			v.Doubts[i].Until = now
		}
	}
	for _, address := range g.Datasources {
		if !v.differs(g, address) || slices.ContainsFunc(v.Doubts, func(d Doubt) bool { return d.Address == address && d.Until == 0 }) {
			continue
		}
		if i := slices.IndexFunc(v.Doubts, func(d Doubt) bool { return d.Until != 0 }); i >= 0 && len(v.Doubts) >= MaxVerifyItems {
			v.Doubts = slices.Delete(v.Doubts, i, i+1)
		}
		doubt := Doubt{Address: address}
		if i := slices.IndexFunc(v.Agreed, func(a Agreement) bool { return a.Address == address }); i >= 0 {
			doubt.From = v.Agreed[i].At
		}
		v.Doubts = append(v.Doubts, doubt)
	}
}
