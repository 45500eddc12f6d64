package stream

import (
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// trimAfter is the pause that ends a wave of parked streams.
	trimAfter = 2 * time.Second
	// streamGarbage is roughly what a seal leaves behind, and what a stream leaves behind when it first parks.
	streamGarbage = 32 << 10
	leastGarbage  = 2 << 20
)

// garbage is an estimate, in bytes.
type garbage struct{ atomic.Uint64 }

// due reports whether the garbage is worth a collection, and then forgets it.
// The threshold grows with the heap, which bounds the cost for each stream.
func (g *garbage) due() bool {
	heap := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	metrics.Read(heap)
	size := g.Load()
	return size >= max(leastGarbage, heap[0].Value.Uint64()/4) && g.CompareAndSwap(size, 0)
}

var ofSeals, ofParking garbage

// afterSeal collects during a wave of seals. Later sessions then fill the gaps that earlier handshakes have left.
func afterSeal() {
	ofSeals.Add(streamGarbage)
	if ofSeals.due() {
		runtime.GC()
	}
}

// afterParking returns memory to the system after a wave of parked streams. An idle process collects nothing for minutes.
func afterParking() {
	ofParking.Add(streamGarbage)
	trimmer().Reset(trimAfter)
}

var trimmer = sync.OnceValue(func() *time.Timer {
	return time.AfterFunc(trimAfter, func() {
		if ofParking.due() {
			runtime.GC() // pooled buffers survive one collection
			debug.FreeOSMemory()
		}
	})
})
