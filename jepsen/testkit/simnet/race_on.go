//go:build race

package simnet

import (
	"runtime"
	"sync"
)

var processors struct {
	sync.Mutex
	bubbles, before int
}

// oneProcessor keeps goroutines from running in parallel until release. Go 1.26 gives all timers of a bubble one context in the
// race detector, which aborts the program with "ThreadSanitizer: CHECK failed" if two threads use it at once (golang/go#78156).
// The detector finds races by their missing order, so it needs no parallel run.
func oneProcessor() (release func()) {
	processors.Lock()
	defer processors.Unlock()
	if processors.bubbles == 0 {
		processors.before = runtime.GOMAXPROCS(1)
	}
	processors.bubbles++
	return func() {
		processors.Lock()
		defer processors.Unlock()
		processors.bubbles--
		if processors.bubbles == 0 {
			runtime.GOMAXPROCS(processors.before)
		}
	}
}
