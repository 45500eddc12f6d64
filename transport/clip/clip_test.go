package clip

import "testing"

func TestClip(t *testing.T) {
	for _, test := range []struct {
		text        string
		n           int
		head, valid string
	}{
		{"abc", 3, "abc", "abc"}, {"abcd", 3, "abc", "abc"}, {"aäb", 2, "a", "a"}, {"aäb", 3, "aä", "aä"}, {"ä", 1, "", ""}, {"", 0, "", ""},
		{"a𝄞", 4, "a", "a"}, {"a\xe4b", 3, "a\xe4b", "ab"}, {"\x80\x80\x80\x80\x80", 4, "\x80\x80\x80\x80", ""}, {"a", -1, "", ""},
	} {
		if head, valid := Head(test.text, test.n), Valid(test.text, test.n); head != test.head || valid != test.valid {
			t.Errorf("%d bytes of %q: Head gives %q and Valid %q, want %q and %q", test.n, test.text, head, valid, test.head, test.valid)
		}
	}
}

func TestMarked(t *testing.T) {
	for text, want := range map[string]string{"abcde": "abcde", "abcdef": "ab…", "aädef": "a…"} {
		if got := Marked(text, 5); got != want {
			t.Errorf("Marked(%q, 5) = %q, want %q", text, got, want)
		}
	}
}
