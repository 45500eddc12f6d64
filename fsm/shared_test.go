package fsm

import (
	"bytes"
	"errors"
	"fmt"
	"testing"
)

func encode(t testing.TB, h Header, c Command) []byte {
	t.Helper()
	entry, err := Encode(h, c)
	if err != nil {
		t.Fatal(err)
	}
	return entry
}

// puts are three commands that share: two of a session that is new, and in the middle
// one that is refused.
func puts(t testing.TB) [][]byte {
	return [][]byte{
		encode(t, Header{Time: 5e9, Session: "s", Seq: 1}, &PutSection{ID: "a", Data: []byte("1")}),
		encode(t, Header{Time: 5e9}, &PutSection{ID: "b", Data: []byte("2"), Compare: true, Version: 7}),
		encode(t, Header{Time: 5e9, Session: "s", Seq: 2}, &PutSection{ID: "c", Data: []byte("3")}),
	}
}

// TestSharedEntry: each command gets its own answer, a refusal is its own affair, and
// all have the entry's index.
func TestSharedEntry(t *testing.T) {
	m := New()
	results, err := m.ApplyAll(4, 1, Join(puts(t)))
	if err != nil {
		t.Fatal(err)
	}
	for i, want := range []uint16{0, CodeConflict, 0} {
		if results[i].Code != want || results[i].Index != 4 {
			t.Errorf("command %d: %+v, want code %d at index 4", i, results[i], want)
		}
	}
	s := m.State()
	if a, b, c := s.Section("a", ""), s.Section("b", ""), s.Section("c", ""); a == nil || b != nil || c == nil || c.Index != 4 {
		t.Errorf("the sections are %+v, %+v, %+v", a, b, c)
	}
	if got := len(s.Sessions()); got != 1 {
		t.Errorf("%d sessions, want 1", got)
	}
	if n := first[meta](s.txn(), tableMeta, []byte{0}).Sessions; n != 1 {
		t.Errorf("%d sessions are counted, want 1", n)
	}
	if r, ok := s.Replied("s", 2); !ok || string(r.Data) != "1" {
		t.Errorf("the session remembers %+v, %v", r, ok)
	}
}

// TestWhichCommandsShare: whatever else is in a shared entry halts the node, and
// changes nothing.
func TestWhichCommandsShare(t *testing.T) {
	m := New()
	before := m.State().Hash()
	entry := Join([][]byte{puts(t)[0], encode(t, Header{}, &MarkState{})})
	if _, err := m.ApplyAll(1, 1, entry); !errors.Is(err, ErrUnknownCommand) {
		t.Errorf("got %v", err)
	}
	if m.State().Hash() != before {
		t.Error("the state changed")
	}
	for kind, c := range commands {
		if _, shares := c.prototype.(sharer); shares != (kind == typePutSection || kind == typeUpdateSections || kind == typeRegisterClient || kind == typeLoginClient || kind == typeLogoutClient) {
			t.Errorf("commands of type %d share: %v", kind, shares)
		}
	}
}

func TestSplit(t *testing.T) {
	parts := puts(t)
	entry := Join(parts)
	if want := SharedSize(3, len(parts[0])+len(parts[1])+len(parts[2])); len(entry) != want {
		t.Errorf("%d bytes, said to be %d", len(entry), want)
	}
	got, err := Split(entry)
	if err != nil || len(got) != 3 {
		t.Fatalf("%d parts, %v", len(got), err)
	}
	for i := range got {
		if !bytes.Equal(got[i], parts[i]) {
			t.Errorf("part %d differs", i)
		}
	}
	if one := Join(parts[:1]); !bytes.Equal(one, parts[0]) {
		t.Error("a single command is wrapped")
	}
	for i := range len(entry) * 8 {
		bad := bytes.Clone(entry)
		bad[i/8] ^= 1 << (i % 8)
		if _, err := New().ApplyAll(1, 1, bad); err == nil {
			t.Errorf("bit %d was flipped and nobody noticed", i)
		}
	}
	for n := range entry {
		if _, err := New().ApplyAll(1, 1, entry[:n]); err == nil {
			t.Errorf("cut to %d bytes and nobody noticed", n)
		}
	}
}

// TestRows: commands on the same section have the same hash, others another.
func TestRows(t *testing.T) {
	seen := map[uint64]string{}
	for _, c := range []*PutSection{{ID: "a", Section: "b"}, {ID: "ab"}, {Section: "ab"}, {}} {
		rows, _ := Rows(nil, c)
		again, _ := Rows(nil, &PutSection{ID: c.ID, Section: c.Section, Data: []byte("x")})
		if len(rows) != 1 || again[0] != rows[0] {
			t.Fatalf("%+v: %v and %v", c, rows, again)
		}
		name := fmt.Sprintf("%q %q", c.ID, c.Section)
		if other, ok := seen[rows[0]]; ok {
			t.Errorf("%s and %s have the same hash", name, other)
		}
		seen[rows[0]] = name
	}
}

func FuzzSplit(f *testing.F) {
	f.Add(Join(puts(f)))
	f.Add(puts(f)[0])
	f.Add([]byte{sharedFormat, 2, 0, 0, 0, 0, 0, 0, 0, 0, 0})
	f.Fuzz(func(t *testing.T, entry []byte) {
		parts, err := Split(entry)
		if err == nil && !bytes.Equal(Join(parts), entry) {
			t.Error("what was split does not join to the same")
		}
		if _, err := New().ApplyAll(1, 1, entry); err == nil && len(parts) == 0 {
			t.Error("applied what cannot be split")
		}
	})
}
