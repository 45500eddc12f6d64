package diskwrite

import (
	"sync"
	"time"
)

const (
	// patience is how long a loop waits for its own write.
	patience = 100 * time.Millisecond
	// hangsAfter tells a write that hangs from a slow one.
	hangsAfter = time.Second
)

// Writer runs one write at a time. The zero value is ready.
type Writer struct {
	mu    sync.Mutex
	done  chan struct{} // closed when the running write has ended; nil: none runs
	began time.Time
}

// Run starts write and waits briefly for it. It skips write while the previous one runs.
func (w *Writer) Run(write func()) {
	done, free := w.begin()
	if !free {
		return
	}
	go func() {
		defer w.end()
		write()
	}()
	select {
	case <-done:
	case <-time.After(patience):
	}
}

func (w *Writer) begin() (done <-chan struct{}, free bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.done != nil {
		return nil, false
	}
	w.done, w.began = make(chan struct{}), time.Now()
	return w.done, true
}

func (w *Writer) end() {
	w.mu.Lock()
	defer w.mu.Unlock()
	close(w.done)
	w.done = nil
}

// Hung returns how long the running write has hung, or 0.
func (w *Writer) Hung() time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.done == nil || time.Since(w.began) < hangsAfter {
		return 0
	}
	return time.Since(w.began)
}

// Wait waits for the running write.
func (w *Writer) Wait() {
	w.mu.Lock()
	done := w.done
	w.mu.Unlock()
	if done != nil {
		<-done
	}
}
