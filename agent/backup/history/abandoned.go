package history

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/zerokeeper/zero/agent/backup/store"
)

// readRewinds reads the records up to asOf. If asOf is the time of a fence, the fenced primary replaces the mark.
func (t *Tree) readRewinds(ctx context.Context, asOf time.Time) error {
	objects, err := t.archive.Store.List(ctx, rewindDir(t.archive))
	if err != nil {
		return err
	}
	for _, o := range objects {
		var r Rewind
		err := store.GetJSON(ctx, t.archive.Store, o.Key, &r)
		if err == nil && (!r.Abandoned.valid() || r.key(t.archive) != o.Key) {
			err = fmt.Errorf("%s: %w: it is not the record of an in-place PITR", o.Key, store.ErrCorrupt)
		}
		switch {
		case errors.Is(err, store.ErrNotFound): // it has just expired
		case !t.Survives(err):
			return err
		case err == nil && (asOf.IsZero() || !r.Abandoned.Time.After(asOf)):
			t.recorded = append(t.recorded, r)
			if r.Abandoned.Time.Equal(asOf) {
				t.Mark = r.Abandoned
			}
		}
	}
	slices.SortFunc(t.recorded, func(a, b Rewind) int { return a.Abandoned.Time.Compare(b.Abandoned.Time) })
	return nil
}

// fences returns the states of the fenced primaries.
func (t *Tree) fences() (list []Sighting) {
	for _, r := range t.recorded {
		list = append(list, Sighting{r.Abandoned.State, r.Abandoned.Time})
	}
	return list
}

// Rewinds returns the rewinds that have happened, oldest first.
func (t *Tree) Rewinds() []Rewind {
	return slices.DeleteFunc(slices.Clone(t.recorded), func(w Rewind) bool {
		if t.MySQL() {
			return w.Origin == "" || !t.logs.knowsServer(w.Origin)
		}
		return !slices.ContainsFunc(t.reigns, func(r reign) bool { return r.last.Server == w.Writer || r.since.Server == w.Writer })
	})
}

// TakeOver records a rewind whose server cannot archive the abandoned history, because the newest rewind has lost its primary.
// If that primary's new history never reached the archive, only this record keeps the history that was given up.
func (t *Tree) TakeOver(ctx context.Context, writer uint32, to string) error {
	return t.Inherit(ctx, Rewind{Writer: writer, To: to})
}

// Inherit is TakeOver on either flavour. It completes r with the abandoned history.
func (t *Tree) Inherit(ctx context.Context, r Rewind) error {
	if len(t.recorded) == 0 {
		return nil
	}
	last := t.recorded[len(t.recorded)-1].Abandoned
	if slices.ContainsFunc(t.Rewinds(), func(r Rewind) bool { return r.Abandoned.Time.Equal(last.Time) }) {
		return nil
	}
	r.Abandoned = last
	return r.Put(ctx, t.archive)
}

// abandoned returns the lines that rewinds gave up.
func (t *Tree) abandoned() (lines []Line) {
	for _, r := range t.Rewinds() {
		lines = append(lines, t.Line(r.Abandoned.Position()))
	}
	return lines
}

// ForgetRewinds removes the records from before a time, whether their rewinds have happened or not, and those of copies.
func (t *Tree) ForgetRewinds(ctx context.Context, before time.Time) error {
	for _, r := range t.recorded {
		if r.Abandoned.Time.Before(before) {
			if err := t.archive.Store.Delete(ctx, r.key(t.archive)); err != nil {
				return err
			}
		}
	}
	return t.forgetCopies(ctx, before)
}
