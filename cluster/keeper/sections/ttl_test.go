package sections

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/fsm"
)

// machine is a store without Raft.
type machine struct {
	feature.Store
	m *fsm.Machine
}

func (s *machine) State() *fsm.State { return s.m.State() }

func (s *machine) apply(t *testing.T, c fsm.Command) {
	t.Helper()
	entry, err := fsm.Encode(fsm.Header{}, c)
	if err == nil {
		_, err = feature.Refused(s.m.Apply(s.State().Index()+1, 1, entry))
	}
	if err != nil {
		t.Fatal(err)
	}
}

// TestTTLBeginsAnew: neither another term nor a pause of the leader makes a TTL shorter.
func TestTTLBeginsAnew(t *testing.T) {
	store := &machine{m: fsm.New()}
	mortal := &fsm.UpdateSections{Changes: []fsm.SectionChange{{Do: fsm.DoPut, ID: "a", Section: "s", TTL: 60}}}
	store.apply(t, mortal)
	f := New(&feature.Env{Store: store, Resume: func(context.Context) bool { return true }})
	term := func() *sectionWatch { return &sectionWatch{round: feature.Rounds{Interval: time.Minute}} }
	w := term()
	look := func() int { return len(f.endedSections(t.Context(), w)) }
	later := func(d time.Duration) { row := store.State().Section("a", "s"); w.seen[row] = w.seen[row].Add(-d) }

	if look() != 0 || len(w.seen) != 1 {
		t.Fatalf("a section that was just seen: %+v", w.seen)
	}
	later(59 * time.Second)
	if look() != 0 {
		t.Error("it ends before its time")
	}
	later(time.Second)
	if look() != 1 {
		t.Error("it does not end")
	}
	w = term()
	if look() != 0 {
		t.Error("another term counts from before it")
	}
	later(time.Hour)
	w.round.Last = w.round.Last.Add(-time.Hour) // it stood still for an hour
	for range 2 {                               // it proves that it leads, then it looks
		if look() != 0 {
			t.Error("the time of the pause counts")
		}
	}
	if len(w.seen) != 1 || w.paused {
		t.Errorf("it does not go on after the pause: %+v", w)
	}
	later(time.Hour)
	store.apply(t, mortal)
	if look() != 0 {
		t.Error("a write does not count")
	}
	store.apply(t, &fsm.PutSection{ID: "a", Section: "s"})
	if look() != 0 || len(w.seen) != 0 {
		t.Errorf("one without a TTL is watched: %+v", w.seen)
	}
}

func TestSectionBatch(t *testing.T) {
	long := fsm.SectionWrite{ID: strings.Repeat("x", fsm.MaxSection)}
	for i, test := range []struct {
		list []fsm.SectionWrite
		want int
	}{
		{make([]fsm.SectionWrite, 1), 1}, {make([]fsm.SectionWrite, maxExpired+1), maxExpired},
		{[]fsm.SectionWrite{long, long}, 1}, {[]fsm.SectionWrite{{}, {ID: "x"}, long}, 2},
	} {
		if got := sectionBatch(test.list); got != test.want {
			t.Errorf("batch %d of %d, want %d", i, got, test.want)
		}
	}
	if _, err := fsm.Encode(fsm.Header{}, &fsm.ExpireSections{Sections: []fsm.SectionWrite{long}}); err != nil {
		t.Error(err)
	}
}
