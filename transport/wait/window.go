package wait

import "time"

// Window limits events to a number in each period. The first event after a period begins the next one, with the whole
// limit. Unlike a token bucket, a Window gains nothing back during a period. It is for one goroutine, and its zero value is ready.
type Window struct {
	began  time.Time
	events int
}

// Allow counts an event and returns true, unless the period has had limit events already.
func (w *Window) Allow(now time.Time, limit int, period time.Duration) bool {
	if now.Sub(w.began) >= period {
		*w = Window{began: now}
	}
	if w.events >= limit {
		return false
	}
	w.events++
	return true
}
