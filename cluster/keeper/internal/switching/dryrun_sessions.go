package switching

import (
	"fmt"
	"maps"
	"slices"

	"github.com/zerokeeper/zero/transport/api"
)

// closingSessions words a dry run's warnings about the sessions of one proxy that cannot move to the new primary.
func closingSessions(proxy string, a api.LockHoldersAnswer) (warnings []string) {
	for _, reason := range slices.Sorted(maps.Keys(a.Unmovable)) {
		warnings = append(warnings, fmt.Sprintf("proxy %s would close %d of its sessions with error 1927, each because %s", proxy, a.Unmovable[reason], reason))
	}
	if a.Unexamined > 0 {
		warnings = append(warnings, fmt.Sprintf("proxy %s may close %d of its sessions, if their routines or dynamic SQL have left a temporary table or a lock", proxy, a.Unexamined))
	}
	return warnings
}
