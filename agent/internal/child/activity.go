package child

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"time"
)

const (
	activityLook = 10 * time.Second
	// leastActivity is more bytes than an idle or hung server moves between two looks.
	leastActivity = 256 << 10
)

// ErrNoProcessYet means that a start command has succeeded, and no server has appeared since. The start may still be under way.
var ErrNoProcessYet = errors.New("no server's process has appeared yet")

// Activity tells from a process's reads and writes whether it makes progress. A prepare or a recovery reports none itself.
type Activity struct {
	looked time.Time
	bytes  int64
}

// Advanced reports whether the process has worked since the last look. It may be called often, and looks only every few seconds.
func (a *Activity) Advanced(pid func() int) bool {
	if time.Since(a.looked) < activityLook {
		return false
	}
	before := a.bytes
	a.looked, a.bytes = time.Now(), 0
	text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/io", pid())) // unreadable counters show no progress
	for line := range strings.Lines(string(text)) {
		var name string
		var n int64
		// Asynchronous I/O counts only in read_bytes and write_bytes.
		if _, err := fmt.Sscan(line, &name, &n); err == nil && !strings.HasPrefix(name, "sysc") {
			a.bytes += n
		}
	}
	return a.bytes-before >= leastActivity
}
