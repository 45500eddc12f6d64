package gtid

import (
	"cmp"
	"slices"
)

// interval is the sequence numbers from first to last, both included. Numbers begin at 1.
type interval struct{ first, last uint64 }

// intervals rise, and a gap lies between each two.
type intervals []interval

// last returns the highest number, or 0.
func (v intervals) last() uint64 {
	if len(v) == 0 {
		return 0
	}
	return v[len(v)-1].last
}

// merge orders any intervals in place, and joins those that overlap or touch.
func (v intervals) merge() intervals {
	slices.SortFunc(v, func(a, b interval) int { return cmp.Compare(a.first, b.first) })
	merged := v[:0]
	for _, i := range v {
		if n := len(merged); n > 0 && i.first-1 <= merged[n-1].last {
			merged[n-1].last = max(merged[n-1].last, i.last)
		} else {
			merged = append(merged, i)
		}
	}
	return merged
}

// minus returns the numbers of v that o lacks.
func (v intervals) minus(o intervals) intervals {
	var left intervals
next:
	for _, i := range v {
		for ; len(o) > 0 && o[0].first <= i.last; o = o[1:] {
			cut := o[0]
			if cut.first > i.first {
				left = append(left, interval{i.first, cut.first - 1})
			}
			if cut.last >= i.last {
				continue next // cut may reach into the next interval too
			}
			i.first = max(i.first, cut.last+1)
		}
		left = append(left, i)
	}
	return left
}
