package rolestate

import (
	"testing"

	"github.com/zerokeeper/zero/transport/api"
)

// R31
func TestOnlyKeepersThatKnowTheRewindEndTheAbandonment(t *testing.T) {
	m := Memory{Address: "b:1"}.WithHistory(&api.History{Rewound: 5, Abandoned: []string{"b:1", "c:1"}})
	for _, older := range []*api.History{nil, {Rewound: 4}} {
		if m = m.WithHistory(older); !m.IsAbandoned() || len(m.History().Abandoned) != 2 {
			t.Errorf("after %+v: %+v", older, m)
		}
	}
	if m = m.WithHistory(&api.History{Rewound: 5, Abandoned: []string{"b:11"}}); m.IsAbandoned() {
		t.Errorf("after its clone: %+v", m)
	}
}
