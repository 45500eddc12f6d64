package clients

import (
	"context"
	"errors"
	"maps"
	"testing"
	"time"

	"github.com/zerokeeper/zero/agent/internal/statefile"
	"github.com/zerokeeper/zero/transport/api"
)

func TestRemovedFilterCountsUntilARebuild(t *testing.T) {
	type filters = map[string]string
	db, dir := &hosted{}, t.TempDir()
	start := func() *Watcher {
		w := watcher(db)
		w.cfg.Dir = dir
		return w
	}
	reports := func(w *Watcher, present, want filters) {
		t.Helper()
		db.view.Filters = present
		if view, err := w.ReadView(t.Context()); err != nil || !maps.Equal(view.Filters, want) {
			t.Errorf("with the filters %v the view is %+v, %v; want %v", present, view, err, want)
		}
	}
	set, past := filters{"replicate_ignore_db": "crm", "binlog_ignore_db": "side"}, filters{"replicate_ignore_db": "crm" + removed}
	reports(start(), set, set)
	w := start()
	reports(w, nil, past)
	if err := statefile.Clear(dir, statefile.Rebuilt); err != nil {
		t.Fatal(err)
	}
	reports(w, nil, nil)

	reports(w, set, set)
	w.Granted([]api.Grant{{Primary: api.Datasource{Address: own}}})
	reports(w, nil, nil)
	reports(start(), nil, nil)
}

// R38: a fresh reading has the new filter, remembers it, and tells unreadable filters from none.
func TestReadFilters(t *testing.T) {
	w := New(Config{Dir: t.TempDir(), Timeout: time.Minute})
	for _, step := range []struct {
		set  map[string]string
		err  error
		want string
	}{
		{},
		{set: map[string]string{"replicate_do_db": "shop"}, want: "shop"},
		{err: errors.New("denied")},
		{want: "shop" + removed},
	} {
		got := w.ReadFilters(t.Context(), func(context.Context) (map[string]string, error) { return step.set, step.err })
		if got.Filters["replicate_do_db"] != step.want || (got.Error != "") != (step.err != nil) {
			t.Errorf("after %+v the reading is %+v", step, got)
		}
	}
}
