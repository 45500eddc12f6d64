package replication

import (
	"testing"

	"github.com/zerokeeper/zero/agent/internal/rolestate"
	"github.com/zerokeeper/zero/agent/mysql"
)

func TestNoteBefore(t *testing.T) {
	const position = "0-1-9"
	runs := mysql.State{Reachable: true, Replication: &mysql.Replication{GtidIOPos: position}}
	old, rewound := rolestate.Memory{Address: own, Committed: 3, Reign: 10}, rolestate.Memory{Address: own, Committed: 7, Reign: 20, Rewound: 7}
	with := func(m rolestate.Memory, change func(*rolestate.Memory)) rolestate.Memory { change(&m); return m }
	waiting := with(rewound, func(m *rolestate.Memory) { m.MissedRewind = true })
	for _, c := range []struct {
		name   string
		was, m rolestate.Memory
		state  mysql.State
		before string
		missed bool
	}{
		{"a reign under the same primary", old, with(old, func(m *rolestate.Memory) { m.Reign++ }), runs, position, false},
		{"a switch", old, with(old, func(m *rolestate.Memory) { m.Committed++ }), runs, "", false},
		{"a missed rewind", old, rewound, runs, position, false},
		{"a missed rewind, before the server's start", old, rewound, mysql.State{}, "", true},
		{"that start", waiting, waiting, runs, position, false},
		{"an abandoned server", old, with(rewound, func(m *rolestate.Memory) { m.Abandoned = own }), runs, "", false},
		{"a new agent, whose server may have acknowledged", rolestate.Memory{Forgot: true}, rewound, runs, "", false},
		{"a switch after the rewind", rewound, with(rewound, func(m *rolestate.Memory) { m.Committed++ }), runs, "", false},
	} {
		if got := NoteBefore(c.was, c.m, c.state); got.Before != c.before || got.MissedRewind != c.missed {
			t.Errorf("%s: Before %q and MissedRewind %v, want %q and %v", c.name, got.Before, got.MissedRewind, c.before, c.missed)
		}
	}
}
