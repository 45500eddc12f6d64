package gate

// Expect names the likely next primary of a held gate, so that the waiters of AcquireNotify connect ahead. It admits
// nothing. Open and SetPrimary end the expectation.
func (g *Gate) Expect(p Primary) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.open && g.expected != p {
		g.expected = p
		g.publish()
	}
}

// Upcoming returns the expected primary, or else the current one.
func (g *Gate) Upcoming() (p Primary, known bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.upcoming()
}

// upcoming is Upcoming for a caller that holds g.mu.
func (g *Gate) upcoming() (p Primary, known bool) {
	if g.expected.Address != "" {
		return g.expected, true
	}
	return g.primary, g.known
}
