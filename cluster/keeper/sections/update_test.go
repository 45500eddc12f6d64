package sections_test

import (
	"slices"
	"testing"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/keepertest"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

func change(do, id string) api.SectionChange {
	return api.SectionChange{Do: do, ID: []byte(id), Section: []byte("s")}
}

func TestSectionUpdate(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		f := keepertest.Start(t, 1)
		var done api.SectionUpdateAnswer
		a, b, none := change(api.DoPut, "a"), change(api.DoPut, "b"), uint64(0)
		a.Data, a.Index, b.TTL = []byte("1"), &none, 3600
		f.Must(api.SectionUpdate, api.SectionUpdateRequest{Changes: []api.SectionChange{a, b, change(api.DoDelete, "c")}}, &done)
		if !slices.Equal(done.Versions, []uint64{1, 1, 0}) || done.Index == 0 {
			t.Errorf("answered %+v", done)
		}
		keepertest.WantCode(t, "there is one", f.Ask(api.SectionUpdate, api.SectionUpdateRequest{Changes: []api.SectionChange{change(api.DoDelete, "b"), a}}, nil), api.Conflict)
		var got api.SectionAnswer
		f.Must(api.SectionGet, api.SectionRequest{ID: []byte("b"), Section: []byte("s")}, &got)
		if got.Index != done.Index || got.TTL != 3600 {
			t.Errorf("b is %+v", got)
		}
		a.Index, b.Version = &done.Index, &got.Version
		f.Must(api.SectionUpdate, api.SectionUpdateRequest{Changes: []api.SectionChange{a, b}}, nil)

		both := change(api.DoCheck, "a")
		both.Index, both.Version = &none, &none
		for name, bad := range map[string]any{
			"nothing":              api.SectionUpdateRequest{Changes: []api.SectionChange{}},
			"an unknown change":    api.SectionUpdateRequest{Changes: []api.SectionChange{change("move", "a")}},
			"no section":           []byte(`{"changes":[{"do":"put","id":""}]}`),
			"no id":                []byte(`{"changes":[{"do":"put","section":"","id":null}]}`),
			"two comparisons":      api.SectionUpdateRequest{Changes: []api.SectionChange{both}},
			"a TTL below zero":     []byte(`{"changes":[{"do":"put","id":"","section":"","ttl":-1}]}`),
			"a check of nothing":   api.SectionUpdateRequest{Changes: []api.SectionChange{change(api.DoCheck, "a")}},
			"one section twice":    api.SectionUpdateRequest{Changes: []api.SectionChange{change(api.DoPut, "a"), change(api.DoDelete, "a")}},
			"more than the most":   api.SectionUpdateRequest{Changes: make([]api.SectionChange, fsm.MaxChanges+1)},
			"changes of no object": []byte(`{"changes":[7]}`),
		} {
			keepertest.WantCode(t, name, f.Ask(api.SectionUpdate, bad, nil), api.BadRequest)
		}
	})
}

// TestSectionEnds: a section ends after its TTL and not before; a write in time keeps it.
func TestSectionEnds(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		f := keepertest.Start(t, 1)
		silent, renewed := change(api.DoPut, "silent"), change(api.DoPut, "renewed")
		silent.TTL, renewed.TTL = 1, 1
		began := time.Now()
		f.Must(api.SectionUpdate, api.SectionUpdateRequest{Changes: []api.SectionChange{silent}}, nil)
		keepertest.Eventually(t, "it ends", func() bool {
			f.Must(api.SectionUpdate, api.SectionUpdateRequest{Changes: []api.SectionChange{renewed}}, nil)
			return f.State().Section("silent", "s") == nil
		})
		if lived := time.Since(began); lived < time.Second {
			t.Errorf("it ended after %v", lived)
		}
		if s := f.State().Section("renewed", "s"); s == nil || s.Version < 2 {
			t.Errorf("the one that was written again is %+v", s)
		}
		keepertest.Eventually(t, "the other one ends as well", func() bool { return f.State().Section("renewed", "s") == nil })
	})
}
