package node

import (
	"context"
	"runtime/debug"
	"time"
)

const (
	trimEvery = 2 * time.Second
	// trimFrom is the least number of seals that is worth a garbage collection.
	trimFrom = 64
)

// trim returns memory to the system after a wave of seals. Each seal frees two TLS sessions, but an idle process
// collects no garbage for minutes. The threshold grows with the heap, which bounds the cost for each seal.
func (n *Node) trim(ctx context.Context) {
	for trimmed, last := int64(0), int64(0); pause(ctx, trimEvery); {
		sealed := n.metrics.sealed.Load()
		if sealed == last && sealed-trimmed >= int64(max(trimFrom, (n.Running()+n.logins.count())/8)) {
			debug.FreeOSMemory()
			trimmed = sealed
		}
		last = sealed
	}
}
