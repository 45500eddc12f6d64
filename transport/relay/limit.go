package relay

import (
	"sync"
	"sync/atomic"
	"time"
)

// burst is how much unused time a Limiter saves, to make up for late timers.
const burst = 50 * time.Millisecond

// maxPortion is the most bytes of one read.
const maxPortion = 1 << 20

var started = time.Now()

// now reads the monotonic clock.
func now() time.Duration { return time.Since(started) }

// Limiter shares a bandwidth among relays. A Limiter without a rate delays nothing.
type Limiter struct {
	rate atomic.Int64
	mu   sync.Mutex
	paid time.Duration // the time at which all reserved bytes are due
}

// SetRate sets the bytes per second, also for running relays. 0 removes the limit.
func (l *Limiter) SetRate(bytes int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.rate.Swap(bytes) != bytes {
		l.paid = now() - burst
	}
}

// portion is the size of one read: 20 ms of the bandwidth, so that relays take turns.
func (l *Limiter) portion() int {
	if l != nil {
		if rate := l.rate.Load(); rate > 0 {
			return int(min(rate/50+1, maxPortion))
		}
	}
	return maxPortion
}

// reserve returns the time at which n bytes may be sent.
func (l *Limiter) reserve(n int, now time.Duration) time.Duration {
	if l == nil {
		return now
	}
	rate := l.rate.Load()
	if rate <= 0 {
		return now
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.paid = max(l.paid, now-burst) + time.Duration(int64(n)*int64(time.Second)/rate)
	return max(l.paid, now)
}

// Files is a budget of file descriptors. Take and Give accept a nil *Files, which counts nothing.
type Files struct{ left atomic.Int64 }

// NewFiles returns a budget of n descriptors.
func NewFiles(n int) *Files {
	f := new(Files)
	f.Give(n)
	return f
}

// Take takes n descriptors, or reports false and takes none.
func (f *Files) Take(n int) bool {
	for f != nil {
		left := f.left.Load()
		if left < int64(n) {
			return false
		}
		if f.left.CompareAndSwap(left, left-int64(n)) {
			break
		}
	}
	return true
}

// Give returns n descriptors.
func (f *Files) Give(n int) {
	if f != nil {
		f.left.Add(int64(n))
	}
}

// Left returns the number of free descriptors.
func (f *Files) Left() int { return int(f.left.Load()) }
