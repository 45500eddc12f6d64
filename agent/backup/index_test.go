package backup

import (
	"bytes"
	"compress/gzip"
	"testing"
	"time"
)

func FuzzDecodeIndex(f *testing.F) {
	f.Add([]byte(`{"log":"d","segments":[{"log":"d","to":9,"before":"0-1-1","after":"0-1-5","summed":2}]}`))
	f.Add([]byte(`{"log":"d","segments":[]}`))
	f.Fuzz(func(t *testing.T, lines []byte) {
		var packed bytes.Buffer
		w := gzip.NewWriter(&packed)
		if _, err := w.Write(lines); err != nil || w.Close() != nil {
			t.Fatal(err)
		}
		if _, err := decodeIndex(bytes.NewReader(packed.Bytes()[:packed.Len()-1]), "d"); err == nil {
			t.Error("a cut index is accepted")
		}
		logs, _ := decodeIndex(&packed, "d")
		seal(logs)
	})
}

func TestRemoveFilesTakesOnlyWhatWasJudged(t *testing.T) {
	r, ctx := newRig(t), t.Context()
	leaves := func(err error, want int) {
		t.Helper()
		r.is(err, nil)
		if objects, err := r.Store.List(ctx, r.dir("")); err != nil || len(objects) != want {
			t.Fatalf("%d objects, want %d: %v", len(objects), want, err)
		}
	}
	judged, err := r.Overview(ctx, Reading{})
	r.is(err, nil)
	r.spoil(r.segments[3], manifestSuffix)
	leaves(r.RemoveFiles(ctx, judged), 2*len(r.segments))
	judged, _ = r.Overview(ctx, Reading{})
	leaves(r.RemoveFiles(ctx, judged), 2)
	leaves(r.RemoveOrphans(ctx, nil, time.Now().Add(time.Hour)), 2)
	r.is(r.Store.Delete(ctx, r.key(r.segments[3].span(), manifestSuffix)), nil)
	leaves(r.RemoveOrphans(ctx, nil, time.Now().Add(-time.Hour)), 1)
	leaves(r.RemoveOrphans(ctx, nil, time.Now().Add(time.Hour)), 0)
}
