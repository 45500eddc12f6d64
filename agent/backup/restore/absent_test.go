package restore

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/agent/backup/history"
	"github.com/zerokeeper/zero/agent/backup/search"
)

func TestListSeesManifestsWithoutTheirData(t *testing.T) {
	w, l := begin(t)
	keys := w.chained(1, l, 0, 2)
	w.mark(1, l)
	s, err := List(t.Context(), w.archive)
	if err != nil || len(s.Problems) > 0 || !s.Reached().Equal(w.now) {
		t.Fatalf("%+v, %v", s, err)
	}
	w.must(os.Remove(filepath.Join(w.dir, "g", keys[3]+".zst")))
	s, err = List(t.Context(), w.archive)
	if err != nil || s.Backups[0].ToGTID != "0-1-6" || !strings.Contains(strings.Join(s.Problems, ";"), "only their manifests") {
		t.Fatalf("%+v, %v", s, err)
	}
	w.must(os.Remove(filepath.Join(w.dir, "g/parts/a/00000000")))
	s, err = List(t.Context(), w.archive)
	if err != nil || !s.Reached().IsZero() || !strings.Contains(strings.Join(s.Problems, ";"), "parts are missing") {
		t.Fatalf("%+v, %v", s, err)
	}
}

func TestEachDamagedManifestIsOneProblem(t *testing.T) {
	w, l := begin(t)
	for _, key := range w.chained(1, l, 0, 2)[3:] {
		w.put(key+".json", []byte("{"))
	}
	if s, err := List(t.Context(), w.archive); err != nil || len(s.Problems) != 2 {
		t.Errorf("%q, %v", s.Problems, err)
	}
}

func TestLossOfTheLastSegments(t *testing.T) {
	w, l := begin(t)
	keys := w.chained(1, l[:8], 0, 2)
	if got := w.warningsOf(Target{}); !strings.Contains(got, "names no primary") {
		t.Errorf("without a mark: %q", got)
	}
	now := w.tick()
	w.put("primary.json", history.Mark{ServerID: 1, State: l.state(), Time: now, Archived: now, Stored: l[:8].state()})
	w.replays(Target{}, "a", l[2:8]) // the last second is on its way
	for _, key := range slices.Backward(keys) {
		w.remove(key)
		w.refuses(Target{}, ErrNotReached, `lost the segments up to "0-1-8"`)
		if s, err := List(t.Context(), w.archive); err != nil || len(s.Problems) != 1 {
			t.Fatalf("%+v, %v", s, err)
		}
		if key == keys[3] {
			w.finds(search.Query{}, l[:6], "lost the segments")
		}
	}
	w.backup("b", l)
	w.replays(Target{}, "b", nil)
}
