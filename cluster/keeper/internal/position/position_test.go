package position

import (
	"fmt"
	"strings"
	"testing"
)

func TestOfPrimary(t *testing.T) {
	for _, test := range []struct{ logged, applied, want string }{
		{"", "", ""},
		{"0-1-5", "0-2-9,1-2-3", "0-1-5,1-2-3"},
		{"", "0-2-9", "0-2-9"},
		{"0-1-5, 0-2-7", "", "0-2-7"},
		{"nonsense", "0-2-9", "unknown"},
		{"0-1-5", "3e11fa47-71ca-11e1-9e33-c80aa9429562:1-5", "unknown"},
	} {
		if got := OfPrimary(test.logged, test.applied).String(); got != test.want {
			t.Errorf("logged %q and applied %q give %q, want %q", test.logged, test.applied, got, test.want)
		}
	}
}

func FuzzRequired(f *testing.F) {
	for _, seed := range []string{"0-1-99", "0-1-99,1-2-3", "0-1-99, 0-2-100", "", " ", "x", "4294967296-1-1", "0-1-18446744073709551615"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		set := Required(text)
		if known := set.Err() == nil; set.Empty() || set.Covers(set) != known || Read(set.String()).Equal(set) != known {
			t.Errorf("%q is %v", text, set)
		}
	})
}

func TestBrief(t *testing.T) {
	text := "3e11fa47-71ca-11e1-9e33-c80aa9429562:1"
	if Brief(text) != text {
		t.Errorf("a short set became %q", Brief(text))
	}
	for n := 3; n < 1000; n += 2 {
		text += fmt.Sprint(":", n)
	}
	if got := Brief(text); len(got) > briefBytes+30 || !strings.HasSuffix(got, "… (500 transactions)") {
		t.Errorf("a long set became %q", got)
	}
}
