package history

import (
	"context"
	"time"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/mysql"
)

// Skim is Load for a reader of one stretch of the history. It finds the same branches and gaps from a few manifests of each file.
// A walk reads the other manifests when it gets to them, so Segments has folded entries, and Damage is not complete.
func Skim(ctx context.Context, a backup.Archive, sightings []Sighting, asOf time.Time) (*Tree, error) {
	if !asOf.IsZero() { // the limit may lie inside a fold
		return Load(ctx, a, sightings, asOf)
	}
	t, err := load(ctx, a, a.Skim, sightings, asOf)
	if err != nil {
		return nil, err
	}
	// Only the times inside a fold may tell that a branch is lost, or which of two transactions with one GTID the fold has.
	if _, _, undecided := t.Survivor(); undecided != nil || t.repeats {
		return Load(ctx, a, sightings, asOf)
	}
	return t, nil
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

// fetch returns the next piece that has data. A folded piece only stands for segments whose manifests are unread, so fetch
// reads those and chooses again.
func (r *route) fetch(ctx context.Context, pos mysql.GTIDPos) (p piece, ok bool, err error) {
	for p, ok = r.next(pos); ok && p.Folded(); p, ok = r.next(pos) {
		if err := r.unfold(ctx, p); err != nil {
			return piece{}, false, err
		}
	}
	return p, ok, nil
}
