package verify

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// judged reads sides such as "ab c", where each letter is a server and the first is the primary. A clone "ba" made b from a.
func judged(table, sides, clones string) fsm.Difference {
	d := api.DataDifference{Kind: api.DifferentRows, Table: table}
	for side := range strings.FieldsSeq(sides) {
		d.Sides = append(d.Sides, strings.Split(side, ""))
	}
	var copies []fsm.Copy
	for i, c := range strings.Fields(clones) {
		copies = append(copies, fsm.Copy{Address: c[:1], Donor: c[1:], At: int64(i) * int64(2*clonedTogether)})
	}
	return judge(d, sides[:1], copies)
}

func TestMajority(t *testing.T) {
	for _, c := range []struct{ sides, clones, drifted, odd string }{
		{"ab c", "", "c", ""},
		{"abc d e", "", "de", ""},
		{"a bc", "", "", "a"},
		{"ab cde", "", "", "a"},
		{"a b", "", "", ""},
		{"a b c", "", "", ""},
		{"ab cd", "", "", ""},
		{"ab c d", "", "", ""},
		{"a bc", "cb", "", ""},
		{"a bc", "ba ca", "", "a"},
		{"a bc", "bx cx", "", ""},
		{"ab c", "ba", "", ""},
		{"ab c", "ca ba", "", ""},
		{"ab c", "ba ca", "c", ""},
		{"ab c", "ba cb", "c", ""},
		{"ac b", "ba cb", "b", ""},
		{"ab cd", "dc", "cd", ""},
	} {
		if d := judged("t", c.sides, c.clones); strings.Join(d.Drifted, "") != c.drifted || d.Odd != c.odd {
			t.Errorf("%+v: %s", c, verdictText(d))
		}
	}
}

func driftedIn(v fsm.Verification) string {
	var all []string
	for _, d := range v.Differences {
		all = union(all, d.Drifted)
	}
	return strings.Join(all, "")
}

func TestWhatALaterRunEnds(t *testing.T) {
	without := func(name string) []fsm.Omission { return []fsm.Omission{{Name: name}} }
	for name, c := range map[string]struct {
		before, now string
		run         fsm.VerifyRun
		drifted     string
		standing    int
	}{
		"equal":                          {"ab c", "", fsm.VerifyRun{}, "", 0},
		"its database is equal":          {"ab c", "", fsm.VerifyRun{Only: []string{"shop"}}, "c", 1},
		"another differs under its name": {"ab c", "ac b", fsm.VerifyRun{Only: []string{"shop"}}, "bc", 2},
		"one of two may be mended":       {"abc de", "", fsm.VerifyRun{Only: []string{"shop"}, Skipped: without("e")}, "de", 1},
		"equal without a voter":          {"ab c", "", fsm.VerifyRun{Skipped: without("b")}, "", 0},
		"another table":                  {"ab c", "", fsm.VerifyRun{Only: []string{"shop.order"}}, "c", 1},
		"other engines":                  {"ab c", "", fsm.VerifyRun{Nontransactional: true}, "c", 1},
		"the table is not compared":      {"ab c", "", fsm.VerifyRun{Uncompared: without("shop.orders")}, "c", 1},
		"it may not have been compared":  {"ab c", "", fsm.VerifyRun{Truncated: true}, "c", 1},
		"the replica is not compared":    {"ab c", "", fsm.VerifyRun{Skipped: without("c")}, "c", 1},
		"one of two is mended":           {"abc de", "", fsm.VerifyRun{Skipped: without("e")}, "e", 1},
		"the same again":                 {"ab c", "ba c", fsm.VerifyRun{}, "c", 1},
		"promoted":                       {"ab c", "c ab", fsm.VerifyRun{}, "c", 1},
		"the majority has split":         {"ab c", "a b c", fsm.VerifyRun{}, "c", 1},
		"a voter is away":                {"ab c", "a c", fsm.VerifyRun{Skipped: without("b")}, "c", 2},
		"now another differs":            {"ab c", "ac b", fsm.VerifyRun{}, "b", 1},
		"the odd primary has moved":      {"a bc", "bc a", fsm.VerifyRun{}, "a", 1},
		"the odd one is away":            {"a bc", "", fsm.VerifyRun{Skipped: without("a")}, "", 1},
	} {
		v := fsm.Verification{Run: fsm.VerifyRun{ID: "earlier"}}
		addDifference(&v, judged("shop.orders", c.before, ""))
		v.Run = c.run
		if c.now != "" {
			addDifference(&v, judged("shop.orders", c.now, ""))
		}
		finish(&v, &fsm.HostGroup{Datasources: strings.Split("abcde", "")}, 1)
		if driftedIn(v) != c.drifted || len(v.Differences) != c.standing {
			t.Errorf("%s: %+v", name, v.Differences)
		}
	}
}

func TestAFullRecordLosesNoDrift(t *testing.T) {
	const replicas = "cdefghijklmnopqrstuvwxyz"
	var v fsm.Verification
	for _, odd := range replicas {
		for i := range 100 {
			addDifference(&v, judged(fmt.Sprint("t", i), "ab "+string(odd), ""))
		}
	}
	if driftedIn(v) != replicas || len(v.Differences) > fsm.MaxVerifyItems {
		t.Errorf("%d differences bar %s", len(v.Differences), driftedIn(v))
	}
}

func TestAnAnswerMustDivideTheComparedServers(t *testing.T) {
	good := [][]string{{"a"}, {"b"}}
	for _, sides := range [][][]string{good, nil, {{"a", "b"}}, {{"a", "b"}, {}}, {{"a", "a"}, {"b"}}, {{"a", "b"}, {"x"}}, {{"b"}, {"c"}}} {
		err := checkAnswer(api.CompareRequest{Primary: "a", Replicas: []string{"b", "c"}}, api.CompareAnswer{Differences: []api.DataDifference{{Sides: sides}}})
		if (err == nil) != slices.EqualFunc(sides, good, slices.Equal) {
			t.Errorf("%v: %v", sides, err)
		}
	}
}

func TestANewInstallationHasAMajority(t *testing.T) {
	copies := []fsm.Copy{{Address: "b", Donor: "a", At: 1e9}, {Address: "c", Donor: "a", At: 9e9}}
	for odd, other := range map[string]string{"b": "c", "c": "b"} {
		if d := judge(api.DataDifference{Sides: [][]string{{"a", other}, {odd}}}, "a", copies); strings.Join(d.Drifted, "") != odd {
			t.Errorf("%s differs, and %q have drifted", odd, d.Drifted)
		}
	}
}
