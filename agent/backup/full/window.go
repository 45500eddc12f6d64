package full

import (
	"context"
	"fmt"
	"sync/atomic"
	"syscall"
	"time"
)

const (
	ownBuffers    = 2  // that every window may use
	sharedBuffers = 11 // that all windows of a process use beyond their own
	maxWidth      = ownBuffers + sharedBuffers - 1

	// A window widens while parts are quick. On a thin line, many parts at once would all end late, and look like a stall.
	quickPart = 500 * time.Millisecond
	fairPart  = 1500 * time.Millisecond
	slowPart  = 2500 * time.Millisecond
)

// borrowed counts the shared buffers in use. It bounds the memory of a backup beside an expiry or a restore.
var borrowed atomic.Int32

// transfer is a part on its way to or from the storage.
type transfer struct {
	done chan struct{} // guards the other fields
	part []byte
	took time.Duration
	err  error
}

// window runs the transfers of consecutive parts at once, and ends them in order. One goroutine uses it.
type window struct {
	ctx     context.Context
	cancel  context.CancelFunc
	width   int
	running []*transfer // oldest first

	memory  []byte // outside the heap, where the parts would let as much garbage pile up between collections
	buffers int    // cut from memory
	free    [][]byte
}

func newWindow(ctx context.Context) (*window, error) {
	memory, err := syscall.Mmap(-1, 0, (ownBuffers+sharedBuffers)*partSize, syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_ANON|syscall.MAP_PRIVATE)
	if err != nil {
		return nil, fmt.Errorf("reserve memory for the backup's parts: %w", err)
	}
	w := &window{width: 1, memory: memory}
	w.ctx, w.cancel = context.WithCancel(ctx)
	return w, nil
}

// close cancels the running transfers. No buffer may be used afterwards.
func (w *window) close() {
	w.cancel()
	for _, t := range w.running {
		<-t.done
	}
	_ = syscall.Munmap(w.memory) // fails only for an address that Mmap did not return
	borrowed.Add(-int32(max(w.buffers-ownBuffers, 0)))
}

// buffer returns an empty buffer for a part, or nil if all are in use.
func (w *window) buffer() (b []byte) {
	if last := len(w.free) - 1; last >= 0 {
		b, w.free = w.free[last], w.free[:last]
		return b
	}
	if w.buffers >= ownBuffers && borrowed.Add(1) > sharedBuffers {
		borrowed.Add(-1)
		return nil
	}
	from := w.buffers * partSize
	w.buffers++
	return w.memory[from : from : from+partSize]
}

func (w *window) release(buffer []byte) { w.free = append(w.free, buffer[:0]) }

func (w *window) full() bool { return len(w.running) >= w.width }

// start runs move, which returns its buffer with the part.
func (w *window) start(move func(context.Context) ([]byte, error)) {
	t := &transfer{done: make(chan struct{})}
	w.running = append(w.running, t)
	go func() {
		defer close(t.done)
		began := time.Now()
		t.part, t.err = move(w.ctx)
		t.took = time.Since(began)
	}()
}

// ready reports whether finish would return at once.
func (w *window) ready() bool {
	if len(w.running) == 0 {
		return false
	}
	select {
	case <-w.running[0].done:
		return true
	default:
		return false
	}
}

// finish waits for the oldest transfer. The caller releases its part.
func (w *window) finish() ([]byte, error) {
	t := w.running[0]
	<-t.done
	w.running = w.running[1:]
	switch {
	case t.took < quickPart:
		w.width = min(w.width+2, maxWidth)
	case t.took < fairPart:
		w.width = min(w.width+1, maxWidth)
	case t.took > slowPart:
		w.width = max(w.width-1, 1)
	}
	return t.part, t.err
}
