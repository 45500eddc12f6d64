package conf

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"time"

	"github.com/zerokeeper/zero/transport/literal"
)

// Parse reads a bare number as seconds, because stored versions keep their meaning. This file finds the values that a person
// may mean otherwise: CheckUnits refuses some where they are new, and Doubts asks about the rest.

const day = 24 * time.Hour

// longTimes are the durations that people count in hours or days.
var longTimes = map[string]struct {
	unit   time.Duration
	months bool // 6m may be meant as months
}{
	"retention": {day, true}, "purge_after": {day, true}, "verify_every": {day, true}, "drill_every": {day, true}, "every": {time.Hour, true},
	"offset": {time.Hour, false}, "drill_offset": {time.Hour, false}, "auto_ack_after": {time.Hour, false},
}

// shortTimes have the least bare number that is probably meant as milliseconds.
var shortTimes = map[string]int64{"slow_log_time": 100, "max_staleness": 100, "backend_ping_interval": 50}

// judgeDuration notes a valid duration that a person may mean otherwise.
func (m *mapping) judgeDuration(name, text string) {
	at, path := m.where(name), m.keyPath(name)
	n, err := literal.Int(text)
	long, isLong := longTimes[name]
	least, isShort := shortTimes[name]
	switch bare := err == nil && n > 0; {
	case bare && isLong:
		m.ambiguity(at, path, bothReadings(n, long.unit))
	case bare && isShort && n >= least:
		m.doubt(at, path, fmt.Sprintf("has no unit, so it means %d seconds; write %[1]dms, or %[1]ds if you mean seconds", n))
	case long.months:
		m.doubt(at, path, literal.Months(text))
	}
}

func bothReadings(n int64, usual time.Duration) string {
	letter, word := "h", "hours"
	if usual == day {
		letter, word = "d", "days"
	}
	return fmt.Sprintf("%d has no unit: write %[1]d%[2]s for %[1]d %[3]s, or %[1]ds for %[1]d seconds, which is how a stored %[1]d is read", n, letter, word)
}

// ambiguity warns of a value that is refused where it is new, unless the advice is empty.
func (f *findings) ambiguity(at position, path, advice string) {
	if advice != "" {
		f.warnf(at, path, "%s", advice)
		f.ambiguous = append(f.ambiguous, Issue{at.line, at.column, path, advice})
	}
}

// CheckUnits refuses the times and settings of next that have two readings, such as a retention of 30, except those that live has too.
// It is for what a person has typed. Its error is an *[Errors], which offers both readings.
func CheckUnits(live, next *Config) error {
	stored := map[Issue]bool{}
	for _, issue := range live.ambiguous {
		stored[live.placeless(issue)] = true
	}
	f := findings{errors: slices.DeleteFunc(slices.Clone(next.ambiguous), func(issue Issue) bool { return stored[next.placeless(issue)] })}
	return f.err()
}

var groupIndex = regexp.MustCompile(`^host_groups\[(\d+)\]`)

// placeless returns an issue without what changes when lines or host groups move.
func (c *Config) placeless(issue Issue) Issue {
	if match := groupIndex.FindStringSubmatch(issue.Path); match != nil {
		i, _ := strconv.Atoi(match[1]) // the parser has written it
		issue.Path = c.HostGroups[i].Name + " " + issue.Path[len(match[0]):]
	}
	return Issue{Path: issue.Path, Msg: issue.Msg}
}

// doubt warns of how a value was read, unless the advice is empty.
func (f *findings) doubt(at position, path, advice string) {
	if advice != "" {
		f.warnf(at, path, "%s", advice)
		f.doubts = append(f.doubts, Issue{Path: path, Msg: advice})
	}
}

// Doubts says how next's times and sizes were read where hardly anyone means that. It leaves out those that live has too,
// and those that [CheckUnits] refuses. Each is also among the Warnings.
func Doubts(live, next *Config) (lines []string) {
	for _, d := range next.doubts {
		if !slices.Contains(live.doubts, d) {
			lines = append(lines, d.Path+": "+d.Msg)
		}
	}
	return lines
}
