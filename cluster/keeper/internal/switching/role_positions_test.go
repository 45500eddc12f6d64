package switching

import (
	"testing"

	"github.com/zerokeeper/zero/cluster/keeper/internal/position"
	"github.com/zerokeeper/zero/fsm"
)

func TestCompareTurn(t *testing.T) {
	const a, b = "aaaaaaaa-0000-0000-0000-000000000000", "bbbbbbbb-0000-0000-0000-000000000000"
	at := func(state string) fsm.Position {
		return fsm.Position{GTIDPos: position.Read(state).String(), GTIDState: state}
	}
	for name, test := range map[string]struct {
		standby, final fsm.Position
		lacks, extra   string
	}{
		"a clone":                    {at("0-1-5,0-2-9"), at("0-1-5,0-2-9"), "", ""},
		"the standby is a dump":      {at("0-2-9"), at("0-1-5,0-2-9"), "", ""},
		"the source is a dump":       {at("0-1-5,0-2-9,0-7-12"), at("0-2-9,0-7-12"), "", ""},
		"behind":                     {at("0-2-8"), at("0-2-9"), "0-2-9", ""},
		"the source has moved":       {at("0-2-10"), at("0-2-9"), "", "0-2-10"},
		"another writer at the end":  {at("0-2-8,0-7-9"), at("0-2-9"), "0-2-9", "0-7-9"},
		"a hidden write":             {at("0-1-5,0-2-9,0-7-6"), at("0-1-5,0-2-9"), "", "0-7-6"},
		"a domain of its own":        {at("0-2-9,3-7-1"), at("0-2-9"), "", "3-7-1"},
		"an earlier source's domain": {fsm.Position{GTIDPos: "0-2-9", GTIDState: "0-2-9,3-4-1"}, at("0-2-9"), "", ""},
		"equal sets":                 {at(a + ":1-9"), fsm.Position{GTIDPos: a + ":1-9"}, "", ""},
		"a hole and a write":         {at(a + ":1-3:5-9," + b + ":1"), at(a + ":1-9"), a + ":4", b + ":1"},
	} {
		if lacks, extra := compareTurn(test.standby, test.final); lacks.String() != test.lacks || extra.String() != test.extra {
			t.Errorf("%s: it lacks %q and has %q more, want %q and %q", name, lacks, extra, test.lacks, test.extra)
		}
	}
	for _, final := range []string{"", "nonsense", a + ":1"} {
		if lacks, _ := compareTurn(at("0-1-1"), fsm.Position{GTIDPos: final}); lacks.Err() == nil {
			t.Errorf("%q was compared", final)
		}
	}
}
