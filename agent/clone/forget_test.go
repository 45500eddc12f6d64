package clone

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"

	"github.com/zerokeeper/zero/agent/internal/statefile"
)

func TestLastStepIsBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, err := Open(Config{StateDir: t.TempDir()})
		if err != nil {
			t.Fatal(err)
		}
		r.life = t.Context()
		stuck := statefile.Filters.In(r.cfg.StateDir).Path()
		if err := os.MkdirAll(filepath.Join(stuck, "full"), 0o700); err != nil {
			t.Fatal(err)
		}
		resumed := false
		err = r.suspended(func() { resumed = true }, r.forgetOldData)
		r.forgetLate()
		if _, next := r.Start(t.Context(), Request{}); err != nil || resumed || r.Status().Error == "" || !errors.Is(next, errUnforgotten) {
			t.Fatalf("%v, resumed %v, status %+v, the next clone: %v", err, resumed, r.Status(), next)
		}
		if err := os.RemoveAll(stuck); err != nil {
			t.Fatal(err)
		}
		r.forgetLate()
		if !resumed || r.Status().Error != "" {
			t.Errorf("after the repair: resumed %v, status %+v", resumed, r.Status())
		}
	})
}
