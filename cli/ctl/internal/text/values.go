package text

import (
	"fmt"
	"time"

	"github.com/zerokeeper/zero/cli/internal/view"
)

// Minute is a time in UTC, for dates that nobody compares with a log.
func Minute(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.UTC().Format("2006-01-02 15:04 UTC")
}

// Count formats a number. It returns "" for 0, which Writer.Fields leaves out.
func Count(n int) string {
	if n == 0 {
		return ""
	}
	return fmt.Sprint(n)
}

// YesNo is a bool in words.
func YesNo(b bool) string {
	if b {
		return "yes"
	}
	return "no"
}

// Clock is a time as operators compare it: UTC, to the millisecond.
func Clock(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.UTC().Format("2006-01-02 15:04:05.000")
}

// Age formats an age. A negative age means never and returns "".
func Age(ms int64) string {
	if ms < 0 {
		return ""
	}
	return view.Millis(float64(ms)) + " ago"
}
