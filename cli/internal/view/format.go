package view

import (
	"fmt"
	"time"

	"github.com/zerokeeper/zero/transport/clip"
)

// Size is a size in binary units.
func Size(n uint64) string { return clip.Size(n) }

// Millis formats milliseconds in a suitable unit.
func Millis(ms float64) string {
	switch {
	case ms < 10:
		return fmt.Sprintf("%.1f ms", ms)
	case ms < 1000:
		return fmt.Sprintf("%.0f ms", ms)
	case ms < 60_000:
		return fmt.Sprintf("%.2f s", ms/1000)
	}
	return time.Duration(ms * float64(time.Millisecond)).Round(time.Second).String()
}

// Micros is Millis for microseconds, which it keeps below a millisecond.
func Micros(us uint64) string {
	if us < 1000 {
		return fmt.Sprintf("%d µs", us)
	}
	return Millis(float64(us) / 1000)
}

// Count is a number with its noun.
func Count(n int, one, many string) string {
	if n == 1 {
		return "1 " + one
	}
	return fmt.Sprintf("%d %s", n, many)
}
