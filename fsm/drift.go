package fsm

import (
	"cmp"
	"slices"
)

// Difference is a confirmed difference between the servers of a host group.
type Difference struct {
	Kind   string // rows, or the type of the object whose definition differs
	Table  string // empty: objects for which the record has no room
	Key    string // the key's columns
	From   string // the first and the last key that differ
	To     string
	Detail string

	Sides   []Side   // at least two
	Drifted []string // outvoted by a majority that included the primary
	Odd     string   // the primary of that time, if a majority outvoted it
	Run     string   // that last found the difference
	Found   int64

	Harmless bool   `level:"26"` // no table or row that clients rely on depends on it, as with an index
	Crashed  string `level:"26"` // the primary after whose crash it was first found; the recovery may have caused it
}

// Side is a set of servers that agree with each other.
type Side struct {
	Servers []string
	Absent  bool `level:"26"` // they have none of what differs: not the object, or none of the rows
}

// SideOf returns the index of a server's side, or -1.
func (d Difference) SideOf(address string) int {
	return slices.IndexFunc(d.Sides, func(s Side) bool { return slices.Contains(s.Servers, address) })
}

// Without returns the difference among the other servers. It has ended if fewer than two sides remain.
func (d Difference) Without(gone func(address string) bool) Difference {
	var sides []Side
	for _, s := range d.Sides {
		if rest := slices.DeleteFunc(slices.Clone(s.Servers), gone); len(rest) > 0 {
			sides = append(sides, Side{rest, s.Absent})
		}
	}
	if d.Sides, d.Drifted = sides, slices.DeleteFunc(slices.Clone(d.Drifted), gone); len(d.Drifted) == 0 {
		d.Drifted = nil
	}
	if d.SideOf(d.Odd) < 0 {
		d.Odd = ""
	}
	return d
}

// Copy says that a server got its data from another.
type Copy struct {
	Address string
	Donor   string
	At      int64
}

// Drift returns a short text for a server whose data a majority has outvoted, or "". The server may have been promoted since.
func Drift(s *State, address string) (text string) {
	each(s.txn(), tableVerifications, nil, func(v *Verification) bool {
		for _, d := range v.Differences {
			if !slices.Contains(d.Drifted, address) {
				continue
			}
			if g := s.Group(v.Group); g != nil && !g.Removed && slices.Contains(g.Datasources, address) {
				text = cmp.Or(d.Table, "its data") + " differs from the other servers"
			}
			break
		}
		return text == ""
	})
	return text
}

// Disputed reports whether a server has data that its primary is not known to share. A rebuild could destroy the only good copy.
func (v Verification) Disputed(primary, address string) bool {
	return slices.ContainsFunc(v.Differences, func(d Difference) bool {
		side := d.SideOf(address)
		return side >= 0 && side != d.SideOf(primary)
	})
}

// noteCopy records where a server's data comes from. The copies of its old data stay related to each other.
func (v *Verification) noteCopy(g *HostGroup, made Copy) {
	var origin Copy // of the old data
	if i := slices.IndexFunc(v.Copies, func(c Copy) bool { return c.Address == made.Address }); i >= 0 {
		origin = v.Copies[i]
	}
	var copies []Copy
	for _, c := range v.Copies {
		switch {
		case c.Address == made.Address || !slices.Contains(g.Datasources, c.Address):
		case c.Donor != made.Address:
			copies = append(copies, c)
		case origin.Donor == "":
			origin = Copy{Donor: c.Address, At: c.At}
		default:
			copies = append(copies, Copy{c.Address, origin.Donor, origin.At})
		}
	}
	v.Copies = copies
	if made.Donor != "" && made.Donor != made.Address {
		v.Copies = append(copies, made)
	}
}

// replaceData notes that a server has new data. It takes its donor's place in each difference. donor may be empty.
func (t *txn) replaceData(g *HostGroup, address, donor string) {
	v := t.verificationOf(g)
	if v.Version == 0 {
		return
	}
	var standing []Difference
	for _, d := range v.Differences {
		if d = d.Without(func(a string) bool { return a == address }); len(d.Sides) < 2 {
			continue
		}
		if side := d.SideOf(donor); side >= 0 {
			d.Sides[side].Servers = append(d.Sides[side].Servers, address)
		}
		if slices.Contains(d.Drifted, donor) {
			d.Drifted = append(d.Drifted, address)
		}
		standing = append(standing, d)
	}
	if v.Run.Running() && !v.Run.Skips(address) {
		v.Run.Skipped = append(slices.Clone(v.Run.Skipped), rebuiltMeanwhile(address))
	}
	v.noteCopy(g, Copy{address, donor, t.header.Time})
	v.Differences, v.Version = standing, v.Version+1
	v.noteAgreement(g, address, t.header.Time)
	v.noteDoubts(g, t.header.Time)
	t.put(tableVerifications, &v)
}

// forgetComparisons drops what was known of the data that a rewind has replaced, except what concerns its backups.
func (t *txn) forgetComparisons(g *HostGroup) {
	if old := t.verificationOf(g); old.Version > 0 {
		v := &Verification{Group: g.Name, Version: old.Version + 1, Agreed: old.Agreed, Doubts: old.Doubts}
		if g.Rewind.Target.IsCopy() { // it is a rebuild, whereas the group's own backup may have the effects of a crash
			v.noteAgreement(g, g.Rewind.Address, t.header.Time)
		}
		v.noteDoubts(g, t.header.Time)
		if old.Run.Running() {
			v.Run = old.Run
			t.endVerifyRun(v, "the host group was rewound")
		}
		t.put(tableVerifications, v)
	}
}

// ForgetDrift takes an operator's word that a server's data was replaced.
type ForgetDrift struct {
	Group   string
	Address string
}

func (*ForgetDrift) commandType() Type { return typeForgetDrift }

func (c *ForgetDrift) apply(t *txn) ([]byte, *Refusal) {
	g, refusal := t.taskGroup(c.Group, TaskKey{c.Address, TaskClone, "by hand"})
	if refusal == nil {
		t.replaceData(g, c.Address, "")
	}
	return nil, refusal
}
