package gtid

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

// model lists every transaction of a set.
type model map[transaction]bool

type transaction struct {
	stream string
	number uint64
}

// random returns the text of a small set, and its transactions.
func random(r *rand.Rand, k kind) (string, model) {
	var entries []string
	m := model{}
	add := func(entry, stream string, first, last uint64) {
		entries = append(entries, entry)
		for n := first; n <= last; n++ {
			m[transaction{stream, n}] = true
		}
	}
	for _, i := range r.Perm(6)[:r.IntN(7)] {
		n := r.Uint64N(12)
		switch k {
		case position:
			add(fmt.Sprintf("%d-%d-%d", i, r.IntN(3), n), fmt.Sprint(i), 1, n)
		case state:
			add(fmt.Sprintf("%d-%d-%d", i/3, i%3, n), fmt.Sprintf("%d-%d", i/3, i%3), 1, n)
		default:
			stream := []string{uuidA, uuidA + ":tag", uuidB}[r.IntN(3)]
			last := n + 1 + r.Uint64N(4)
			add(fmt.Sprintf("%s:%d-%d", stream, n+1, last), stream, n+1, last)
		}
	}
	return strings.Join(entries, ","), m
}

// transactions lists a set, and checks that its intervals are ordered and apart.
func transactions(t *testing.T, s Set) model {
	m := model{}
	for _, st := range s.streams {
		name := map[kind]string{
			position: fmt.Sprint(st.domain),
			state:    fmt.Sprintf("%d-%d", st.domain, st.server),
			mysqlSet: strings.TrimSuffix(st.uuid+":"+st.tag, ":"),
		}[s.kind]
		for j, i := range st.numbers {
			if i.first > i.last || j > 0 && i.first <= st.numbers[j-1].last+1 {
				t.Fatalf("intervals %v", st.numbers)
			}
			for n := i.first; n <= i.last; n++ {
				m[transaction{name, n}] = true
			}
		}
	}
	return m
}

func TestArithmeticAgreesWithTheModel(t *testing.T) {
	for _, k := range []kind{position, state, mysqlSet} {
		prefix := map[kind]string{state: "state "}[k]
		for seed := range uint64(500) {
			r := rand.New(rand.NewPCG(seed, uint64(k)))
			text, want := random(r, k)
			s := read(t, prefix+text)
			for range 4 { // results are operands too
				text, m := random(r, k)
				o, before, had := read(t, prefix+text), s, maps.Clone(want)
				lacking := maps.Clone(m)
				maps.DeleteFunc(lacking, func(tr transaction, _ bool) bool { return want[tr] })
				if s.Covers(o) != (len(lacking) == 0) {
					t.Fatalf("%s, seed %d: %q covers %q: %t", k, seed, s, o, s.Covers(o))
				}
				if r.IntN(2) == 0 {
					s = s.Union(o)
					maps.Copy(want, m)
				} else {
					s = s.Minus(o)
					maps.DeleteFunc(want, func(tr transaction, _ bool) bool { return m[tr] })
				}
				if s.Err() != nil || !maps.Equal(transactions(t, s), want) || s.Count() != uint64(len(want)) {
					t.Fatalf("%s, seed %d: %q and %q give %q, want %v", k, seed, before, o, s, want)
				}
				if !maps.Equal(transactions(t, before), had) || !maps.Equal(transactions(t, o), m) {
					t.Fatalf("%s, seed %d: an operand changed", k, seed)
				}
			}
		}
	}
}

func TestResults(t *testing.T) {
	of := func(text string) Set { return read(t, text) }
	for i, test := range []struct {
		got  Set
		want string
	}{
		{of("0-1-5,1-1-9").Union(of("0-2-6,1-2-3,2-2-0")), "0-2-6,1-1-9,2-2-0"},
		{of("0-2-5").Union(of("0-1-5")), "0-2-5"},
		{of("0-2-9,1-1-3,2-1-0").Minus(of("0-1-5,1-2-3")), "0-2-9"},
		{of("state 0-1-5,0-3-6").Minus(of("state 0-1-9,0-2-12")), "0-3-6"},
		{of("state 0-1-5,0-3-6,1-1-1").Position(), "0-3-6,1-1-1"},
		{of("0-1-5").State().Union(of("state 0-2-7,0-1-3")), "0-1-5,0-2-7"},
		{of("@A:1-3").State().Position(), "@A:1-3"},
		{of("state 0-1-5,0-11-6,1-1-1").From("1"), "0-1-5,1-1-1"},
		{of("0-1-5,1-11-6").Without("1"), "1-11-6"},
		{of("0-0-5").Without(""), "0-0-5"},
		{of("@A:1:tag:2,@B:3").From(strings.ToUpper(uuidA)), "@A:1:tag:2"},
		{of("@A:1:tag:2,@B:3").Without(uuidA), "@B:3"},
		{of("0-1-5,1-1-6").Drop(func(last ID) bool { return last == ID{1, 1, 6} }), "0-1-5"},
		{of("0-1-5").Minus(of("0-1-5")).Union(of("@A:1")), "@A:1"},
		{PositionOf(ID{0, 1, 5}, ID{0, 2, 7}, ID{0, 3, 6}), "0-2-7"},
		{StateOf(ID{0, 2, 7}, ID{0, 1, 5}, ID{0, 2, 6}), "0-1-5,0-2-7"},
	} {
		if test.got.String() != withUUIDs(test.want) {
			t.Errorf("case %d: %q, want %q", i, test.got, test.want)
		}
	}
	s := of("state 3-1-5,3-2-4,7-1-1")
	if ids, err := s.IDs(); err != nil || !slices.Equal(ids, []ID{{3, 1, 5}, {3, 2, 4}, {7, 1, 1}}) {
		t.Errorf("IDs: %v, %v", ids, err)
	}
	if s.Last(3) != (ID{3, 1, 5}) || s.Last(4) != (ID{}) || of("@A:1").Last(0) != (ID{}) {
		t.Errorf("Last: %v, %v", s.Last(3), s.Last(4))
	}
	if of("0-1-5").Equal(of("0-2-5")) || of("0-1-5").Equal(Set{}) {
		t.Error("different positions are equal")
	}
	if n := of("0-1-18446744073709551615,1-1-7").Count(); n != math.MaxUint64 {
		t.Errorf("the count wraps to %d", n)
	}
}

func TestUnknownSpreads(t *testing.T) {
	cause := errors.New("no answer")
	u := Unknown(cause)
	for _, s := range []Set{{}, read(t, "0-1-5"), read(t, "@A:1"), u} {
		if u.Covers(s) || s.Covers(u) || s.Equal(u) {
			t.Errorf("%q compares with an unknown set", s)
		}
		all := func(ID) bool { return true }
		for i, result := range []Set{s.Union(u), u.Union(s), s.Minus(u), u.Minus(s), u.From("1"), u.Without("1"), u.Drop(all), u.Position(), u.State()} {
			if _, err := result.IDs(); result.Err() != cause || err != cause || result.Empty() {
				t.Errorf("%q, result %d: %q, %v", s, i, result, result.Err())
			}
		}
	}
	if Unknown(nil).Err() == nil {
		t.Error("a set without a cause is known")
	}
}

func TestKindsDoNotMix(t *testing.T) {
	sets := []Set{read(t, "0-1-5"), read(t, "state 0-1-5"), read(t, "@A:1-5")}
	for i, a := range sets {
		if !a.Covers(Set{}) || !(Set{}).Union(a).Equal(a) {
			t.Errorf("%q does not go with the empty set", a)
		}
		for j, b := range sets {
			mixed := i != j
			if errors.Is(a.Union(b).Err(), ErrMixed) != mixed || errors.Is(a.Minus(b).Err(), ErrMixed) != mixed || a.Covers(b) == mixed || a.Equal(b) == mixed {
				t.Errorf("%s with %s: %v", a.kind, b.kind, a.Union(b).Err())
			}
		}
	}
	if _, err := sets[2].IDs(); !errors.Is(err, ErrMixed) || !errors.Is(sets[2].Drop(func(ID) bool { return false }).Err(), ErrMixed) {
		t.Errorf("a MySQL set has MariaDB's IDs: %v", err)
	}
}
