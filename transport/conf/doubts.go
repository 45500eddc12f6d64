package conf

import (
	"fmt"
	"slices"

	"github.com/zerokeeper/zero/transport/literal"
)

// usualUnits has the durations in which people do not think in seconds. A bare number in the range is probably meant in the unit.
var usualUnits = map[string]struct {
	unit     string
	from, to int64
	long     bool // 6m may be meant as months
}{
	"retention":    {"d", 1, 3650, true},
	"purge_after":  {"d", 1, 365, true},
	"verify_every": {"d", 1, 365, true},
	"drill_every":  {"d", 1, 365, true},
	"every":        {"h", 1, 168, true},

	"offset":         {"h", 1, 2400, false},
	"drill_offset":   {"h", 1, 2400, false},
	"auto_ack_after": {"h", 1, 24, false},

	"slow_log_time":         {"ms", 100, 3600, false},
	"max_staleness":         {"ms", 100, 3600, false},
	"backend_ping_interval": {"ms", 50, 60, false},
}

// doubtOfDuration says how a key's text is read if hardly anyone means that, and otherwise returns "".
func doubtOfDuration(key, text string) string {
	usual, listed := usualUnits[key]
	n, err := literal.Int(text)
	switch {
	case listed && err == nil && n >= usual.from && n <= usual.to:
		return fmt.Sprintf("has no unit, so it means %d seconds; write %[1]d%[2]s, or %[1]ds if you mean seconds", n, usual.unit)
	case usual.long:
		return literal.Months(text)
	}
	return ""
}

// doubt warns of how a value was read, unless the advice is empty.
func (f *findings) doubt(at position, path, advice string) {
	if advice != "" {
		f.warnf(at, path, "%s", advice)
		f.doubts = append(f.doubts, Issue{Path: path, Msg: advice})
	}
}

// Doubts says how next's times and sizes were read where hardly anyone means that. It leaves out those that live has too.
// Each is also among the Warnings.
func Doubts(live, next *Config) (lines []string) {
	for _, d := range next.doubts {
		if !slices.Contains(live.doubts, d) {
			lines = append(lines, d.Path+": "+d.Msg)
		}
	}
	return lines
}
