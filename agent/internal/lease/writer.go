package lease

import (
	"sync/atomic"
	"time"
)

const (
	// writePatience is how long a heartbeat waits for its own write of lease.json.
	writePatience = 100 * time.Millisecond
	// stallGrace is how long heartbeats go on beside a write that hangs. With the default lease, the primary then stays
	// writable through a disk stall of 5 s, which is the shortest hung_after.
	stallGrace = 3 * time.Second
)

// fileWriter keeps a short stall of the agent's disk from ending the lease. A longer stall must end it, because the health
// check then hangs while writing redo.json, and cannot report stalled commits. A fileWriter is not safe for concurrent use.
type fileWriter struct {
	done  chan struct{} // closed when the last write has ended; nil before the first
	began time.Time

	blocks atomic.Bool // run waits for a write; any goroutine may read this
}

// run starts write, or skips it if the previous write hangs. After stallGrace it waits for that write instead.
func (w *fileWriter) run(write func()) {
	select {
	case <-w.done:
	default:
		if time.Since(w.began) < stallGrace {
			return
		}
		w.blocks.Store(true)
		w.wait()
		w.blocks.Store(false)
	}
	done := make(chan struct{})
	w.done, w.began = done, time.Now()
	go func() {
		defer close(done)
		write()
	}()
	select {
	case <-done:
	case <-time.After(writePatience):
	}
}

func (w *fileWriter) wait() {
	if w.done != nil {
		<-w.done
	}
}
