package history

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/backup/store"
)

// Skim is Load for a reader of one stretch of the history. It finds the same branches and gaps from a few manifests of each file.
// A walk reads the other manifests when it gets to them, so Segments has folded entries, and Damage is not complete.
func Skim(ctx context.Context, a backup.Archive, sightings []Sighting, asOf time.Time) (*Tree, error) {
	return Overview(ctx, a, backup.Reading{Sparse: true}, sightings, asOf)
}

// Overview is Load with the folded segments of [backup.Archive.Overview].
func Overview(ctx context.Context, a backup.Archive, how backup.Reading, sightings []Sighting, asOf time.Time) (*Tree, error) {
	var moments []time.Time // that no fold may hide
	if !asOf.IsZero() {
		moments = append(moments, asOf)
	}
	list := func(ctx context.Context) ([]backup.Segment, error) { return unfoldedAt(ctx, a, how, moments) }
	t, err := load(ctx, a, list, sightings, asOf)
	if err != nil {
		return nil, err
	}
	// Only the times inside a fold may tell that a branch is lost, or which of two transactions with one GTID the fold has.
	if _, _, undecided := t.Survivor(); (undecided != nil || len(t.reused) > 0) && slices.ContainsFunc(t.Segments, backup.Segment.Folded) {
		moments = slices.Concat(moments, t.reused, []time.Time{t.Mark.Time})
		return load(ctx, a, list, sightings, asOf)
	}
	return t, nil
}

// unfoldedAt returns an overview in which no fold spans one of the moments.
func unfoldedAt(ctx context.Context, a backup.Archive, how backup.Reading, moments []time.Time) ([]backup.Segment, error) {
	how.Sparse = how.Sparse && len(moments) == 0 // only a summary knows its times
	segments, damage := a.Overview(ctx, how)
	for i := len(segments) - 1; i >= 0; i-- {
		s := segments[i]
		spans := func(at time.Time) bool {
			return !at.Before(s.FirstTime.Add(-ownSkew)) && !at.After(s.LastTime.Add(ownSkew))
		}
		if !s.Folded() || !slices.ContainsFunc(moments, spans) {
			continue
		}
		parts, err := a.Unfold(ctx, s)
		if errors.Is(err, store.ErrCorrupt) {
			damage = errors.Join(damage, err)
		} else if err != nil {
			return nil, err
		}
		segments = slices.Replace(segments, i, i+1, parts...)
	}
	return segments, damage
}

// segmentsOf returns the readable segments that a folded segment stands for.
func (t *Tree) segmentsOf(ctx context.Context, folded backup.Segment) (segments []backup.Segment, err error) {
	err = Retry(ctx, func() (err error) {
		segments, err = t.archive.Unfold(ctx, folded)
		return err
	})
	if !t.Survives(err) {
		return nil, err
	}
	return segments, nil
}

// unfold returns the smaller pieces of a folded piece. Some of them may be folded again.
func (t *Tree) unfold(ctx context.Context, p piece) ([]piece, error) {
	segments, err := t.segmentsOf(ctx, *p.Segment)
	if err != nil {
		return nil, err
	}
	parts := piecesOf(segments)
	if len(parts) > 0 {
		parts[0].floor = p.floor
	}
	closer := worthReading(parts)
	for i := range parts {
		if err := t.findRuns(ctx, &parts[i], closer); err != nil {
			return nil, err
		}
		parts[i].runs = t.clip(parts[i].runs)
		t.anchor(&parts[i])
	}
	return parts, nil
}

// unfold lets the parts of a folded piece compete in its place.
func (r *route) unfold(ctx context.Context, p piece) error {
	parts, err := r.tree.unfold(ctx, p)
	r.near = append(parts, r.near...) // in front, so that the walk stays with one replica's log
	return err
}
