package backup

import (
	"context"

	"github.com/zerokeeper/zero/agent/backup/internal/ahead"
	"github.com/zerokeeper/zero/agent/backup/store"
)

// ReadAhead returns a copy of the archive for one goroutine that reads these segments in order. While it reads one, the next
// ones are downloaded. The caller may skip segments and read others, and must call stop.
func (a Archive) ReadAhead(ctx context.Context, segments []Segment) (_ Archive, stop func()) {
	var objects []store.Object
	listed := map[object]bool{}
	for _, s := range segments {
		if o := s.object(); !listed[o] {
			listed[o] = true
			objects = append(objects, store.Object{Key: a.dataKey(o), Size: s.Stored})
		}
	}
	reader := ahead.New(ctx, a.Store, objects)
	a.Store = reader
	return a, reader.Stop
}
