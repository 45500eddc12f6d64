package simnet

import (
	"fmt"
	"os"
	"regexp"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"
	_ "unsafe" // for go:linkname

	"github.com/zerokeeper/zero/transport/lease"
)

//go:linkname readLeaseClock github.com/zerokeeper/zero/transport/lease.read
var readLeaseClock func() lease.Instant

// bubbleStart is the time at which every bubble begins.
var bubbleStart = time.Date(2000, time.January, 1, 0, 0, 0, 0, time.UTC)

// The lease clock asks the kernel, which knows no bubbles. Callers in a bubble get a host that booted an hour before the bubble began.
func init() {
	host := readLeaseClock
	readLeaseClock = func() lease.Instant {
		if Simulated() {
			return lease.Instant(time.Hour + time.Since(bubbleStart))
		}
		return host()
	}
}

// Simulated reports whether the caller runs in a bubble.
func Simulated() bool {
	now := time.Now()
	return now == now.Round(0) // only a bubble's clock has no monotonic reading
}

// RealTime declares that a test cannot run in a bubble, and says what it needs: "a MariaDB server".
// `make stall` sets ZERO_STALL, which skips these tests and no others.
func RealTime(t testing.TB, needs string) {
	t.Helper()
	if Simulated() {
		t.Fatalf("the test needs %s, but runs in simulated time", needs)
	}
	if os.Getenv("ZERO_STALL") != "" {
		t.Skipf("needs real time: %s", needs)
	}
}

// Bubble runs test in simulated time. Call it inside t.Run and after t.Parallel, because a bubble allows neither.
// The test fails with the stacks of the goroutines that are left a simulated minute after its cleanup functions.
func Bubble(t *testing.T, test func(*testing.T)) {
	t.Helper()
	why, leaks := Leaks(t, func(t *testing.T) {
		t.Cleanup(func() { <-time.After(time.Minute) }) // the clock stops for good after the last cleanup function
		test(t)
	})
	if why != "" {
		t.Fatalf("%s\n\n%s", why, strings.Join(leaks, "\n\n"))
	}
}

// Run is t.Run with a bubble around the subtest.
func Run(t *testing.T, name string, test func(*testing.T)) {
	t.Helper()
	t.Run(name, func(t *testing.T) { Bubble(t, test) })
}

// Leaks runs test in a bubble. If goroutines never end, it returns the runtime's complaint and their stacks.
func Leaks(t *testing.T, test func(*testing.T)) (why string, leaks []string) {
	numbers := make(chan string, 1)
	defer func() {
		var number string
		if len(numbers) > 0 {
			number = <-numbers
		}
		networks.Delete(number)
		p := recover()
		if p == nil {
			return
		}
		why = fmt.Sprint(p)
		if number == "" || !strings.Contains(why, "deadlock") {
			panic(p)
		}
		leaks = bubbled(stacks(), number)
	}()
	synctest.Test(t, func(t *testing.T) {
		numbers <- bubbleNumber()
		test(t)
	})
	return "", nil
}

var inBubble = regexp.MustCompile(`^goroutine \d+ [^\n]*synctest bubble (\d+)`)

// bubbleNumber is the runtime's number of the bubble that calls it.
func bubbleNumber() string {
	own := make([]byte, 256)
	if m := inBubble.FindSubmatch(own[:runtime.Stack(own, false)]); m != nil {
		return string(m[1])
	}
	return ""
}

func stacks() []string {
	for size := 1 << 20; ; size *= 2 {
		all := make([]byte, size)
		if n := runtime.Stack(all, true); n < size {
			return strings.Split(string(all[:n]), "\n\n")
		}
	}
}

// bubbled are the stacks of one bubble.
func bubbled(stacks []string, number string) []string {
	var own []string
	for _, s := range stacks {
		if m := inBubble.FindStringSubmatch(s); m != nil && m[1] == number {
			own = append(own, s)
		}
	}
	return own
}
