package store

import (
	"context"
	"slices"
	"strings"
	"testing"
)

func TestListPrefixes(t *testing.T) {
	s := directory(t.TempDir())
	for _, key := range []string{"d/a1", "d/a2/x", "d/a2-b/y", "d/b", "da/z"} {
		if err := s.Put(t.Context(), key, strings.NewReader("")); err != nil {
			t.Fatal(err)
		}
	}
	for _, s := range []Store{s, struct{ Store }{s}} {
		got := make([]string, 3)
		err := ListPrefixes(t.Context(), s, "d", []string{"a", "c", ""}, func(_ context.Context, i int, objects []Object) error {
			for _, o := range objects {
				got[i] += " " + o.Key
			}
			return nil
		})
		if err != nil || !slices.Equal(got, []string{" d/a1 d/a2-b/y d/a2/x", "", " d/a1 d/a2-b/y d/a2/x d/b"}) {
			t.Errorf("%T: %q, %v", s, got, err)
		}
	}
}
