package eligibility

import (
	"cmp"
	"slices"
	"time"
)

// Condition is something that can be true of a server. Callers compare conditions, and never their words.
type Condition struct {
	summary    string                 // for the manual, and for callers without a token
	holds      func(s *Server) string // the words for this server, or "" if the condition does not hold
	primaryToo bool                   // it can hold for the primary; the others are about replicas
	private    bool                   // its words name tables, users or transactions
}

// when declares a condition whose summary says it all.
func when(summary string, holds func(s *Server) bool) *Condition {
	return &Condition{summary: summary, holds: func(s *Server) string { return textIf(holds(s), summary) }}
}

func (c *Condition) alsoOfPrimary() *Condition {
	c.primaryToo = true
	return c
}

func textIf(holds bool, text string) string {
	if holds {
		return text
	}
	return ""
}

// Reason is a condition that holds. The zero value is none.
type Reason struct {
	Condition *Condition
	Text      string // a clause about the server, such as "it is being stopped"
}

// Holds reports whether there is a reason.
func (r Reason) Holds() bool { return r != Reason{} }

// Public returns words for the reason that anybody may read.
func (r Reason) Public() string {
	if r.Condition != nil && r.Condition.private {
		return r.Condition.summary + ": see `zeroctl status`"
	}
	return r.Text
}

// Verdict is what the table says about one server and one duty. Its methods change no copy of it.
type Verdict struct {
	Duty    Duty
	Prefer  int           // the server's index in the prefer list, or the list's length
	Near    bool          // it is in the primary's zone
	Tier    int           // of its distance from the primary; 0: no replica is nearer
	Lag     time.Duration // as last known; negative when unknown
	reasons []Reason      // those that bar or demote, in the table's order
}

// Judge applies the table's column of a duty to a server.
func Judge(duty Duty, s *Server) Verdict {
	v := Verdict{Duty: duty, Prefer: slices.Index(s.Settings.Prefer, s.Address), Near: s.Near, Tier: tier(s.RoundTrip, s.RoundTrips), Lag: s.lastLag()}
	if v.Prefer < 0 {
		v.Prefer = len(s.Settings.Prefer)
	}
	for _, row := range table {
		if effect := row.effects[duty]; effect != bars && effect != demotes {
			continue
		}
		if text := row.condition.on(s); text != "" {
			v.reasons = append(v.reasons, Reason{row.condition, text})
		}
	}
	return v
}

func (c *Condition) on(s *Server) string {
	if c.holds == nil || s.Address == s.primaryAddress() && !c.primaryToo {
		return ""
	}
	return c.holds(s)
}

// row returns the index of a reason's row in the table.
func (r Reason) row() int {
	for i, row := range table {
		if row.condition == r.Condition {
			return i
		}
	}
	return -1
}

// With adds a condition that the caller has found. The table still says what it means.
func (v Verdict) With(c *Condition, text string) Verdict {
	v.reasons = append(slices.Clone(v.reasons), Reason{c, text})
	slices.SortFunc(v.reasons, func(a, b Reason) int { return a.row() - b.row() })
	return v
}

// Without waives conditions.
func (v Verdict) Without(waived ...*Condition) Verdict {
	v.reasons = slices.DeleteFunc(slices.Clone(v.reasons), func(r Reason) bool { return slices.Contains(waived, r.Condition) })
	return v
}

// Reason returns a condition with its words, if it bars or demotes the server.
func (v Verdict) Reason(c *Condition) Reason {
	for _, r := range v.reasons {
		if r.Condition == c {
			return r
		}
	}
	return Reason{}
}

// Has reports whether a condition bars or demotes the server.
func (v Verdict) Has(c *Condition) bool { return v.Reason(c).Holds() }

// OtherRows returns why the server's rows are known or feared not to be those that clients know, if they are.
func (v Verdict) OtherRows() Reason {
	return cmp.Or(v.Reason(Drifted), v.Reason(errantWrites), v.Reason(failedAsPrimary), v.Reason(DisputedRows))
}

// Broken returns a bar that also keeps other replicas from catching up from the server, if it has one.
func (v Verdict) Broken() Reason {
	return cmp.Or(v.Reason(agentSilent), v.Reason(empty), v.Reason(unfit), v.Reason(down), v.Reason(Stalled))
}

// Bar returns the first reason that bars the server, if any.
func (v Verdict) Bar() Reason { return cmp.Or(v.reasonsThat(bars)...) }

// Drawbacks returns the reasons that demote the server, the worst first.
func (v Verdict) Drawbacks() []Reason { return v.reasonsThat(demotes) }

func (v Verdict) reasonsThat(e effect) []Reason {
	return slices.DeleteFunc(slices.Clone(v.reasons), func(r Reason) bool { return table[r.row()].effects[v.Duty] != e })
}

// WorseThan returns the drawback that puts a server behind another, if one does.
func (v Verdict) WorseThan(other Verdict) Reason {
	if CompareDrawbacks(v, other) <= 0 {
		return Reason{}
	}
	return cmp.Or(slices.DeleteFunc(v.Drawbacks(), func(r Reason) bool { return other.Has(r.Condition) })...)
}

// CompareDrawbacks orders servers, the best first. The worst drawback that only one of them has decides.
func CompareDrawbacks(a, b Verdict) int {
	return slices.CompareFunc(a.Drawbacks(), b.Drawbacks(), func(x, y Reason) int { return y.row() - x.row() })
}

// Compare is the ranking of every switch, the best candidate first: by drawbacks, the prefer list, the primary's zone and distance.
// A switchover then takes the least lag. A failover has exact positions, by which its caller breaks a tie.
func Compare(a, b Verdict) int {
	order := cmp.Or(CompareDrawbacks(a, b), a.Prefer-b.Prefer, trueFirst(a.Near, b.Near), a.Tier-b.Tier)
	if a.Duty == Failover {
		return order
	}
	return cmp.Or(order, trueFirst(a.Lag >= 0, b.Lag >= 0), cmp.Compare(a.Lag, b.Lag))
}

func trueFirst(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return -1
	}
	return 1
}
