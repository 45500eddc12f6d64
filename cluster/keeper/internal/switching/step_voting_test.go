package switching

import "testing"

// TestMinorityNeedsAWitness: what is left of the votes when most proxies are silent may be the view of a
// leader that is cut off itself. It counts only with the word of somebody beside the proxies.
func TestMinorityNeedsAWitness(t *testing.T) {
	dead, alone := evidence{probes: 2, dead: 2}, evidence{probes: 2}
	deaf, heard := evidence{probes: 2, deaf: []string{db1}}, evidence{probes: 2, deaf: []string{db1}, hearing: []string{db2}}
	for _, test := range []struct {
		name        string
		listed, yes int
		lapsed      []string
		e           evidence
		pass        bool
	}{
		{"all of all, and nobody else", 3, 3, nil, alone, true},
		{"most of all, and nobody else", 3, 2, []string{"p3"}, alone, true},
		{"the only proxy that there is", 1, 1, nil, alone, true},
		{"one of two, and nobody else", 2, 1, []string{"p2"}, alone, false},
		{"one of two, and the agent's word", 2, 1, []string{"p2"}, dead, true},
		{"one of two, and a replica's word", 2, 1, []string{"p2"}, deaf, true},
		{"one of two, and two replicas that disagree", 2, 1, []string{"p2"}, heard, false},
		{"one of two that can write", 2, 1, nil, dead, false},
		{"nobody is left", 2, 0, []string{"p1", "p2"}, dead, false},
		{"two of five, and nobody else", 5, 2, []string{"p3", "p4", "p5"}, alone, false},
		{"one of the two that are left of five", 5, 1, []string{"p3", "p4", "p5"}, dead, false},
	} {
		if got := (tally{listed: test.listed, yes: test.yes, lapsed: test.lapsed, ratio: 50}).passed(test.e.confirmation()); got != test.pass {
			t.Errorf("%s: passed is %v", test.name, got)
		}
	}
}
