package position

import (
	"fmt"
	"slices"
)

// Series returns the major and minor number of a server's version, or nil. The series limits who can take a server's transactions.
func Series(version string) []int {
	var major, minor int
	if _, err := fmt.Sscanf(version, "%d.%d", &major, &minor); err != nil {
		return nil
	}
	return []int{major, minor}
}

// OlderSeries reports whether version a has a lower major and minor number than b. An unknown version has no order.
func OlderSeries(a, b string) bool {
	x, y := Series(a), Series(b)
	return x != nil && y != nil && slices.Compare(x, y) < 0
}
