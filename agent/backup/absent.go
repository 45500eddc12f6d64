package backup

import (
	"context"
	"slices"
)

// Absent returns those of the segments whose manifests the storage has without their data. It reads no object.
func (a Archive) Absent(ctx context.Context, segments []Segment) ([]Segment, error) {
	segments = slices.Clone(segments)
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
			_, plain := l.data[object{s, false}]
			if _, encrypted := l.data[object{s, true}]; !plain && !encrypted {
				bare[s] = true
			}
		}
		segments = slices.DeleteFunc(segments, func(s Segment) bool { return s.Incident || !bare[s.span()] })
	}
	return segments, nil
}
