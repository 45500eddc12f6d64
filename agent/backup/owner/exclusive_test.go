package owner

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

// Only production has the setting, because nothing can be asked of a test cluster's settings.
func TestExclusiveArchive(t *testing.T) {
	for _, c := range []struct {
		name, address string
		server        func() server
		adopts        bool
	}{
		{"recovered keepers", "db1", func() server { return logged(1, "0-1-20", "", productionLog, -time.Hour) }, true},
		{"a copy restored to the end", "test1", func() server { return restoredTo("0-1-9") }, false},
		{"a copy at production's address", "db1", func() server { return logged(1, "0-1-20", "0-1-15", "next", time.Minute) }, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				a := newArchive(t)
				fill(t, a, true)
				must(t, Assign(t.Context(), a, "old"))
				production := (&host{address: "db1", cluster: "old"}).guard(t, a)
				production.guard.cfg.Exclusive = func() bool { return true }
				must(t, write(t, production))
				other := (&host{address: c.address, cluster: "new", server: c.server()}).guard(t, a)
				time.Sleep(time.Hour)
				if err := write(t, other); c.adopts && err != nil || !c.adopts && !errors.Is(err, ErrForeign) {
					t.Fatal(err)
				}
				must(t, Assign(t.Context(), a, "new"))
				must(t, write(t, other))
				if is, err := Exclusive(t.Context(), a); !is || err != nil {
					t.Errorf("the adoption has ended the protection: %v", err)
				}
			})
		})
	}
}
