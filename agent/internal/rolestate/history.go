package rolestate

import (
	"slices"
	"strings"

	"github.com/zerokeeper/zero/transport/api"
)

// History returns what the keepers last said about rewinds, or nil if the group was never rewound.
func (m Memory) History() *api.History {
	if m.Rewound == 0 {
		return nil
	}
	return &api.History{Rewound: m.Rewound, Abandoned: strings.FieldsFunc(m.Abandoned, func(c rune) bool { return c == ',' })}
}

// WithHistory returns the memory after a grant. Keepers that have forgotten a rewind erase nothing (R31).
func (m Memory) WithHistory(h *api.History) Memory {
	if h != nil && h.Rewound >= m.Rewound {
		m.Rewound, m.Abandoned = h.Rewound, strings.Join(h.Abandoned, ",")
	}
	return m
}

// IsAbandoned reports whether the server's data belongs to a history that a rewind gave up (R31).
func (m Memory) IsAbandoned() bool {
	return m.Abandoned != "" && slices.Contains(strings.Split(m.Abandoned, ","), m.Address)
}
