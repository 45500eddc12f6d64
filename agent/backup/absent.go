package backup

import (
	"context"
	"errors"
	"slices"

	"github.com/zerokeeper/zero/agent/backup/store"
)

// Absent returns those of the segments whose manifests the storage has without their data. It reads no object.
// For the segments of an overview, it returns what that overview has seen.
func (a Archive) Absent(ctx context.Context, segments []Segment) ([]Segment, error) {
	segments = slices.Clone(segments)
	if !slices.ContainsFunc(segments, func(s Segment) bool { return s.in == nil }) {
		return slices.DeleteFunc(segments, func(s Segment) bool { return !s.bare }), nil
	}
	for range 2 { // one listing can catch a merge between its deletions of a manifest and of the data
		if len(segments) == 0 {
			break
		}
		l, err := a.list(ctx, "")
		if err != nil {
			return nil, err
		}
		bare := map[span]bool{}
		for _, s := range l.manifests {
			bare[s] = l.bare(s)
		}
		segments = slices.DeleteFunc(segments, func(s Segment) bool { return s.Incident || !bare[s.span()] })
	}
	return segments, nil
}

// Expired reports whether the storage says that a segment's manifest is gone.
func (a Archive) Expired(ctx context.Context, s Segment) bool {
	_, err := a.manifest(ctx, s.span())
	return errors.Is(err, store.ErrNotFound)
}
