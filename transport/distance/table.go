package distance

import (
	"maps"
	"net"
	"slices"
	"sync"
	"time"
)

const (
	// samples is how many connections in a row must be slower before a host counts as further away.
	samples = 3
	// farthest bounds a figure, and so every timeout that grows with it.
	farthest = 500 * time.Millisecond
	// memory is how long a host keeps its figure without a connection.
	memory = 24 * time.Hour
)

// Table holds the round-trip times to hosts. The zero value is empty and ready. Any goroutine may use it.
type Table struct {
	mu    sync.Mutex
	hosts map[string]host
}

type host struct {
	recent []time.Duration
	figure time.Duration
	seen   time.Time
}

// Measure notes a new connection to address. connecting is how long its dial took, which counts if the kernel has no figure.
func (t *Table) Measure(address string, conn net.Conn, connecting time.Duration) {
	sample := connecting
	if tcp, is := conn.(*net.TCPConn); is {
		if least, known := byKernel(tcp); known {
			sample = least
		}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.hosts == nil {
		t.hosts = map[string]host{}
	}
	maps.DeleteFunc(t.hosts, func(_ string, h host) bool { return time.Since(h.seen) > memory })
	h := t.hosts[address]
	h.seen = time.Now()
	h.recent = append(h.recent, min(sample, farthest))
	h.recent = h.recent[max(len(h.recent)-samples, 0):]
	if least := slices.Min(h.recent); (least - h.figure).Abs() > h.figure/4 {
		h.figure = least
	}
	t.hosts[address] = h
}

// To returns the round-trip time to address, or 0 if it is unknown. The figure ignores changes of up to a quarter, so that
// no choice by it flaps. A host that stops answering keeps its figure.
func (t *Table) To(address string) time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.hosts[address].figure
}
