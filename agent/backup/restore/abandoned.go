package restore

import (
	"fmt"

	"github.com/zerokeeper/zero/agent/backup/history"
)

// warningsRewound explains a target time at which the group had a history that it abandoned later.
func (p plan) warningsRewound(w history.Walk) (list []string) {
	for _, r := range p.catalog.Rewinds() {
		if at := stamp(r.Abandoned.Time); w.Next.GTID.Server == r.Writer && r.Abandoned.Position().String() != r.To {
			list = append(list, fmt.Sprintf("the result is the point to which the group was rewound at %s; add --as-of %[1]s for the history that it abandoned", at))
		}
	}
	return list
}
