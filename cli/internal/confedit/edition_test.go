package confedit

import (
	"strings"
	"testing"
)

func TestRaiseEditionKeepsTheLayout(t *testing.T) {
	const (
		rest = "basic: {config_name: c, user: u} # ours\nswitch: {failsafe: no, hung_after: 0}\nhost_groups: [{name: g, write: 'a:1'}]\n"
		json = `"basic": {"config_name": "c", "user": "u"}, "host_groups": [{"name": "g", "write": "a:1"}]}` + "\n"
	)
	for _, c := range []struct{ before, added, after string }{
		{"", "edition: 1\n", rest},
		{"# heading\n", "edition: 1\n", rest},
		{"# heading\n---\n", "edition: 1\n", "# of basic\n" + rest},
		{"", "edition: 1\r\n", strings.ReplaceAll(rest, "\n", "\r\n")},
		{"", "  edition: 1\n", "  " + strings.Replace(rest, "\n", "\n  ", 2)},
		{"# heading {\n{", `"edition": 1,`, "\n  " + json},
		{"{", `"edition": 1,`, json},
		{rest, "", "edition: 01 # raised\n"},
	} {
		got, err := RaiseEdition(1)(c.before + c.after)
		if want := c.before + c.added + c.after; got != want {
			t.Errorf("got %v and\n%s\nwant\n%s", err, got, want)
		}
	}
}
