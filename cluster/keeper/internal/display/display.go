package display

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/fsm"
)

// Time converts a stored time to UTC.
func Time(nanos int64) time.Time { return time.Unix(0, nanos).UTC() }

// Line joins the lines of joined errors.
func Line(err error) string { return strings.ReplaceAll(err.Error(), "\n", "; ") }

// Count puts a number before a noun.
func Count(n int, one, many string) string {
	if n == 1 {
		return "1 " + one
	}
	return fmt.Sprintf("%d %s", n, many)
}

// Names returns the sorted names and the first name's reason.
func Names(found map[string]string) (who, why string) {
	names := slices.Sorted(maps.Keys(found))
	if len(names) == 0 {
		return "", ""
	}
	return strings.Join(names, ", "), found[names[0]]
}

// ObserverCommand is the command that promotes an observer.
func ObserverCommand(group, address string) string {
	return fmt.Sprintf("`zeroctl failover %s --policy %s --to %s --reason …`", group, fsm.PolicyAvailable, address)
}

// FailoverCommand is the command that fails a group over, even at a loss.
func FailoverCommand(group string) string {
	return fmt.Sprintf("`zeroctl switch start --group %s --failover --policy %s --reason …`", group, fsm.PolicyAvailable)
}
