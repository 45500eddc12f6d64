//go:build !nohold

package gate

// admits reports whether the gate is open under a live lease (R12a). The caller holds g.mu.
func (g *Gate) admits() bool { return g.open && g.alive() } // R12a: with the lease, in one critical section with the count

// drained reports whether nothing is in flight that could write. The caller holds g.mu.
func (g *Gate) drained() bool { return g.inFlight == g.pauses.stopped }
