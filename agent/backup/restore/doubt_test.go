package restore

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/agent/backup/full"
	"github.com/zerokeeper/zero/agent/backup/history"
	"github.com/zerokeeper/zero/transport/api"
)

func TestADoubtedBackupIsTheLastChoice(t *testing.T) {
	for _, c := range []struct{ story, named, base, warning string }{
		{"whole", "", "a", "the older backup a is used, because backup b may lack rows"},
		{"whole", "b", "b", "Check the restored rows"},
		{"gap", "", "b", "No sound backup"},
		{"lost part", "", "b", "No sound backup"},
		{"both doubted", "", "b", "No sound backup"},
	} {
		w, l := begin(t)
		keys := w.chained(1, l, 0, 2)
		w.backup("b", l[:8])
		w.mark(1, l)
		w.must(full.RecordDoubt(t.Context(), w.archive, "b", api.DoubtDrift))
		switch c.story {
		case "gap":
			w.remove(keys[2])
		case "lost part":
			w.must(os.Remove(filepath.Join(w.dir, "g/parts/a/00000000")))
		case "both doubted":
			w.must(full.RecordDoubt(t.Context(), w.archive, "a", api.DoubtDrill))
		}
		catalog, err := full.Skim(t.Context(), w.archive, time.Time{})
		w.must(err)
		p, err := newPlan(catalog, Target{Backup: c.named})
		w.must(err)
		p, err = p.preferSound(t.Context())
		w.must(err)
		_, _, err = p.collect(t.Context(), filepath.Join(w.dir, relayLog))
		if got := p.warnings(history.Progress{}); err != nil || p.base.ID != c.base || !strings.Contains(got[0], c.warning) {
			t.Errorf("%+v: backup %s, %q, %v", c, p.base.ID, got, err)
		}
		if s, err := List(t.Context(), w.archive); err != nil || s.Backups[1].Doubt == "" || (len(s.Problems) == 0) != (c.story == "whole") {
			t.Errorf("%+v: %+v, %v", c, s, err)
		}
	}
}
