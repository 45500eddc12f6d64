package literal

import (
	"errors"
	"strings"
	"time"
)

var errTime = errors.New("want a time such as '2026-03-01 14:30:00 UTC' or 2026-03-01T15:30:00+01:00")

// The layouts of a time and of its zone. Seconds may have a fraction. UTC is the only name, because one such as CST has several meanings.
var (
	clocks = []string{"2006-01-02T15:04:05", time.DateTime, "2006-01-02T15:04", "2006-01-02 15:04", "20060102T150405", time.DateOnly}
	zones  = []string{"", "Z07:00", " Z07:00", "Z0700", " Z0700", " UTC", " Z0700 UTC"}
)

// Time reads a time in each form that zero's tables, messages, logs and JSON have. Without a zone it is UTC, and zoned is false.
func Time(text string) (t time.Time, zoned bool, _ error) {
	text = strings.Join(strings.Fields(text), " ")
	for _, clock := range clocks {
		for _, zone := range zones {
			if clock == time.DateOnly && strings.Contains(zone, "Z07") {
				continue // 2026-03-01-14:30 has no offset
			}
			if t, err := time.Parse(clock+zone, text); err == nil {
				return t, zone != "", nil
			}
		}
	}
	return time.Time{}, false, errTime
}
