package cluster

import "sync"

// closableGroup is a WaitGroup whose Go may race with Wait. A plain WaitGroup must
// not grow from zero during Wait.
type closableGroup struct {
	mu   sync.Mutex
	over bool
	wg   sync.WaitGroup
}

// Go runs f in a new goroutine. After Wait it does nothing and returns false.
func (e *closableGroup) Go(f func()) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.over {
		return false
	}
	e.wg.Go(f)
	return true
}

// Wait refuses new goroutines and waits for the running ones.
func (e *closableGroup) Wait() {
	e.mu.Lock()
	e.over = true
	e.mu.Unlock()
	e.wg.Wait()
}
