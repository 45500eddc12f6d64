package cluster

// maxSkipped bounds the rounds that skip lingering after a futile wait. Their
// number starts at one and doubles with each futile wait.
const maxSkipped = 64

// linger decides whether the next round waits for the clients just answered.
// Clients that write continuously are back at once. A client that writes every
// ten seconds must not delay others.
type linger struct {
	here int           // proposals queued when the last round ended
	all  int           // length of the queue once every client just answered has proposed again
	full chan struct{} // closed when the queue reaches all; nil unless lingering
	skip int           // remaining rounds that do not wait
	vain int           // rounds skipped after the last futile wait
}

// expect returns a channel that closes when the answered clients are back. A
// nil channel means: do not wait.
func (g *groupCommit) expect(answered int) <-chan struct{} {
	g.mu.Lock()
	defer g.mu.Unlock()
	c := &g.linger
	if answered < 2 {
		return nil // a lone client never waits
	}
	if c.skip > 0 {
		c.skip--
		return nil
	}
	c.here, c.all, c.full = len(g.waiting), len(g.waiting)+answered, make(chan struct{})
	return c.full
}

// joined takes the new queue length. The caller holds mu.
func (c *linger) joined(waiting int) {
	if c.full != nil && waiting == c.all {
		close(c.full)
		c.full = nil
	}
}

// lingered ends the wait. The wait was futile if fewer than half of the clients
// came back.
func (g *groupCommit) lingered() {
	g.mu.Lock()
	defer g.mu.Unlock()
	c := &g.linger
	if came := len(g.waiting) - c.here; 2*came < c.all-c.here {
		c.vain = min(max(2*c.vain, 1), maxSkipped)
	} else {
		c.vain = 0
	}
	c.skip = c.vain
	c.full = nil
}
