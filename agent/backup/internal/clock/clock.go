package clock

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

const (
	layout     = "%d-%d@%d-%d"
	maxWindows = 128 // in a manifest
	// slack covers the fraction of a second that a timestamp lacks, and one second of a statement's work.
	slack = 2 * time.Second
)

// Window says that the transactions between two offsets of a file committed after After, and no later than By.
type Window struct {
	From, To  int64
	After, By time.Time
}

// Ahead reports whether a timestamp is later than the commit can have been.
func (w Window) Ahead(stamp time.Time) bool { return stamp.After(w.By) }

// Behind reports whether a timestamp clearly precedes the commit. A long statement causes that too.
func (w Window) Behind(stamp time.Time) bool { return !stamp.Add(slack).After(w.After) }

// Windows are sorted by offset, and do not overlap.
type Windows []Window

// Parse skips the words that it cannot read. Their transactions are then dated as in a manifest without windows.
func Parse(text string) (list Windows) {
	for word := range strings.FieldsSeq(text) {
		var from, to, after, by int64
		if _, err := fmt.Sscanf(word, layout, &from, &to, &after, &by); err == nil && from < to && 0 <= after && after <= by {
			list = append(list, Window{from, to, time.UnixMilli(after).UTC(), time.UnixMilli(by).UTC()})
		}
	}
	return list
}

// Of returns the window of the transaction that ends at an offset, or nil.
func (l Windows) Of(end int64) *Window {
	if i := slices.IndexFunc(l, func(w Window) bool { return w.From < end && end <= w.To }); i >= 0 {
		return &l[i]
	}
	return nil
}

// String joins the closest windows while there are too many. A joined window is wider, but still true.
func (l Windows) String() string {
	for l = slices.Clone(l); len(l) > maxWindows; {
		best := 0
		for i := range len(l) - 1 {
			if l[i+1].By.Sub(l[i].After) < l[best+1].By.Sub(l[best].After) {
				best = i
			}
		}
		l[best].To, l[best].By = l[best+1].To, l[best+1].By
		l = slices.Delete(l, best+1, best+2)
	}
	words := make([]string, len(l))
	for i, w := range l {
		words[i] = fmt.Sprintf(layout, w.From, w.To, max(0, w.After.UnixMilli()), w.By.UnixMilli())
	}
	return strings.Join(words, " ")
}
