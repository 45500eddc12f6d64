package gtid

import (
	"errors"
	"strings"
	"testing"
)

const (
	uuidA = "0a1b2c3d-0000-4000-8000-00000000000a"
	uuidB = "fb1b2c3d-0000-4000-8000-00000000000b"
)

// withUUIDs expands @A and @B.
var withUUIDs = strings.NewReplacer("@A", uuidA, "@B", uuidB).Replace

// read parses a position or a MySQL set. The prefix "state " makes it a state.
func read(t testing.TB, text string) Set {
	t.Helper()
	parse := Parse
	text, isState := strings.CutPrefix(text, "state ")
	if isState {
		parse = ParseState
	}
	s, err := parse(withUUIDs(text))
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestTextIsCanonical(t *testing.T) {
	for text, want := range map[string]string{
		"":                                  "",
		" \n":                               "",
		"0-1-42":                            "0-1-42",
		"10-1-1, 9-2-3,\n0-7-5":             "0-7-5,9-2-3,10-1-1",
		"0-1-0":                             "0-1-0",
		"4294967295-1-18446744073709551615": "4294967295-1-18446744073709551615",
		"state 0-10-3,0-9-7,1-1-1":          "0-9-7,0-10-3,1-1-1",
		"@B:1-3,\n@A:7":                     "@A:7,@B:1-3",
		"@A:9-10:1-4:5:3-7":                 "@A:1-7:9-10",
		"@A:Zed:1:abc:2-3,@A:5,@A:zed:2":    "@A:5:abc:2-3:zed:1-2",
		"state @A:1-3:_t1:4":                "@A:1-3:_t1:4",
		strings.ToUpper(uuidA) + ":2-2":     "@A:2",
	} {
		if got := read(t, text).String(); got != withUUIDs(want) {
			t.Errorf("%q reads as %q, want %q", text, got, want)
		}
	}
}

var unreadable = []string{
	"0", "0-1", "0-1-", "-1-2", "a-b-c", "0-1-2-3", "0-1-2,", ",", "0-1-2;0-1-3", "+0-1-2", "0-1-2,0-1-3", "0 -1-2", "unknown",
	"4294967296-1-1", "0-4294967296-1", "0-1-18446744073709551616",
	"@A", "@A:", "@A:0", "@A:0-3", "@A:3-2", "@A:1-", "@A:1-2-3", "@A:1:", "@A:1,", "@A:9223372036854775808", "@Ax:1", "uuid:1", ":1",
	"@A:tag", "@A:1:tag", "@A:one:two:1", "@A:1tag:1", "@A:" + strings.Repeat("t", 33) + ":1",
	"@A:1,0-1-2", "0-1-2,@A:1",
}

func TestUnreadableTextIsUnknown(t *testing.T) {
	for _, text := range append([]string{strings.Repeat("@A:1,", maxEntries) + "@A:1", strings.Repeat("x", 1000)}, unreadable...) {
		for _, parse := range []func(string) (Set, error){Parse, ParseState} {
			s, err := parse(withUUIDs(text))
			if !errors.Is(err, ErrSyntax) || s.Err() != err || s.Empty() || len(err.Error()) > 200 {
				t.Errorf("%.80q: %.80v, %.300v", text, s, err)
			}
		}
	}
	if s, err := Parse("0-1-2,0-2-3"); !errors.Is(err, ErrSyntax) {
		t.Errorf("a state passes as the position %v", s)
	}
}

func FuzzParse(f *testing.F) {
	seeds := append([]string{"", "0-1-42,7-2-0", "0-1-2,0-2-3", "0-1-18446744073709551615", "@A:1-7:9:tag:1,\n@B:3", "@A:5-20:tag:1-4"}, unreadable...)
	for i, text := range seeds {
		f.Add(withUUIDs(text), withUUIDs(seeds[(i+1)%len(seeds)]))
	}
	f.Fuzz(func(t *testing.T, x, y string) {
		for _, parse := range []func(string) (Set, error){Parse, ParseState} {
			a, err := parse(x)
			if again, _ := parse(a.String()); again.Equal(a) != (err == nil) {
				t.Fatalf("%q (%v) became %q, then %q", x, err, a, again)
			}
			b, _ := parse(y)
			both, only := a.Union(b), a.Minus(b)
			if both.Err() != nil {
				if only.Err() == nil || a.Covers(b) || b.Covers(a) {
					t.Fatalf("%q and %q have no union, but compare", x, y)
				}
				continue
			}
			if !both.Covers(a) || !both.Covers(b) || !only.Union(b).Covers(both) || !only.Minus(b).Equal(only) || !a.Covers(only) {
				t.Fatalf("%q and %q: union %q, difference %q", x, y, both, only)
			}
		}
	})
}
