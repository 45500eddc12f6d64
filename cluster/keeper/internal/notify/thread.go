package notify

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/display"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
)

// The keys of the incidents about a group's availability. They are stored.
const (
	groupKey = "group/" // and the group
	pageKey  = "page/"  // and the state at the setback
)

// unknownWrites is the stored subject of an incident whose receivers were last told that.
const unknownWrites = "unknown"

const (
	// flapsAfter is how many setbacks to one state within an hour get their good news without delay.
	flapsAfter = 4
	// maxPages bounds a group's open alerts at a pager.
	maxPages = 8
)

// flapping is how long good news must last after each further setback.
var flapping = wait.Backoff{Min: time.Minute, Max: 5 * time.Minute}

// thread is what either the pagers or all other receivers know of a group's availability. The others have one stored incident. A
// pager calls nobody for an alert that is open, so each setback is a further stored incident for it.
type thread struct {
	group  string
	pagers bool
	rows   []*fsm.Incident // the oldest first
	told   uint64          // the number of the last failover that it covers
}

func isPage(row *fsm.Incident) bool { return strings.HasPrefix(row.Key, pageKey) }

func isAvailability(row *fsm.Incident) bool {
	return isPage(row) || strings.HasPrefix(row.Key, groupKey)
}

func threadOf(stored []*fsm.Incident, group string, pagers bool) thread {
	th := thread{group: group, pagers: pagers}
	for _, row := range stored {
		switch {
		case row.Group != group:
		case !isAvailability(row): // release 0.5 has told its failovers under the old primary's host
			th.told = max(th.told, row.Switch)
		case isPage(row) == pagers:
			th.rows = append(th.rows, row)
			th.told = max(th.told, row.Switch)
		}
	}
	slices.SortFunc(th.rows, func(a, b *fsm.Incident) int { return cmp.Compare(a.Since, b.Since) })
	return th
}

func (th thread) open() []*fsm.Incident {
	return slices.DeleteFunc(slices.Clone(th.rows), func(row *fsm.Incident) bool { return row.Ended != 0 })
}

// newest returns the open incident that has the present state. It is zero for a group that is well.
func (th thread) newest() fsm.Incident {
	for _, row := range slices.Backward(th.rows) {
		if row.Ended == 0 {
			return *row
		}
	}
	return fsm.Incident{}
}

// among returns the thread's own receivers.
func (th thread) among(audience []target) []target {
	return slices.DeleteFunc(audience, func(to target) bool { return (to.Kind == api.ReceiverPagerDuty) != th.pagers })
}

// next returns a new incident, which knows all that the open one does.
func (th thread) next(g grade, since, now time.Time) fsm.Incident {
	last := th.newest()
	row := fsm.Incident{Key: groupKey + th.group, Group: th.group, Since: since.UnixNano(), Switch: th.told, Kinds: last.Kinds}
	if th.pagers {
		row.Key, row.Since = keyOfPage(g), max(row.Since, last.Since+1)
	}
	row.ID = incidentID(row.Key+"/"+th.group, now.UnixNano())
	return row
}

func keyOfPage(g grade) string { return pageKey + grades[g].words }

// patience is how long a group must have been better than a grade before that is told. The pagers' thread has the setbacks, also
// where no pager is configured.
func (th thread) patience(g grade, now time.Time) time.Duration {
	setbacks, key := 0, keyOfPage(g)
	for _, row := range th.rows {
		if row.Key == key && now.Sub(display.Time(row.Since)) < remembered {
			setbacks++
		}
	}
	if setbacks <= flapsAfter {
		return urgentEndsAfter
	}
	return flapping.At(setbacks - flapsAfter - 1)
}

// gradeOf returns the state that an incident's receivers know.
func gradeOf(row fsm.Incident) grade {
	if row.Subject == unknownWrites {
		return unknown
	}
	return gradeOfLevel[min(row.Level, writesStopped)]
}

func withGrade(row fsm.Incident, g grade) fsm.Incident {
	row.Level, row.Subject = grades[g].level, ""
	if g == unknown {
		row.Subject = unknownWrites
	}
	return row
}
