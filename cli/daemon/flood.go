package daemon

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
)

const (
	// A warning or an error is logged floodLines times within floodWindow, and then only counted. One outage can make the
	// same message true for every host group.
	floodLines  = 20
	floodWindow = time.Minute
	// floodMessages bounds the messages that are counted. Further ones are all logged.
	floodMessages = 1000

	floodSummary = "a message was repeated, and some of its lines were left out; --log-level debug shows all"
)

// logLimiter limits the lines of each message.
type logLimiter struct {
	log hclog.Logger // set before the first line

	mu     sync.Mutex
	counts map[string]int // in this window
}

// exclude reports whether to leave a line out. It runs under the logger's lock.
func (f *logLimiter) exclude(level hclog.Level, message string, _ ...any) bool {
	if level < hclog.Warn || message == floodSummary || f.log.IsDebug() {
		return false
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.counts == nil {
		f.counts = map[string]int{}
	}
	if f.counts[message] > 0 || len(f.counts) < floodMessages {
		f.counts[message]++
	}
	return f.counts[message] > floodLines
}

// summarize ends a window, and logs how many lines of each message it has left out.
func (f *logLimiter) summarize() {
	f.mu.Lock()
	counts := f.counts
	f.counts = nil
	f.mu.Unlock()
	for _, message := range slices.Sorted(maps.Keys(counts)) {
		if n := counts[message] - floodLines; n > 0 {
			f.log.Warn(floodSummary, "repeated", message, "left_out", n)
		}
	}
}

// watch ends a window each floodWindow, and the last one at stop.
func (f *logLimiter) watch() (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var watching sync.WaitGroup
	watching.Go(func() {
		for tick := time.Tick(floodWindow); ; {
			select {
			case <-tick:
				f.summarize()
			case <-ctx.Done():
				return
			}
		}
	})
	return func() {
		cancel()
		watching.Wait()
		f.summarize()
	}
}
