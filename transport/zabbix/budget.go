package zabbix

import "sync"

// freeSize is the part of each frame that no Budget counts, so that heartbeats and empty polls pass during a flood.
const freeSize = 4 << 10

// Budget limits the bytes that the frames of many connections hold together. Readers never wait for it.
// The last quarter is reserved for frames of at most 1/32 of the budget, so that a few huge frames cannot lock out ordinary batches.
type Budget struct {
	mu         sync.Mutex
	size, used int
}

// NewBudget returns a Budget. Its size in bytes should be at least twice Limits.MaxSize.
func NewBudget(size int) *Budget { return &Budget{size: size} }

// Used returns the bytes that frames hold now.
func (b *Budget) Used() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.used
}

// share is one frame's part of a Budget.
type share struct {
	budget *Budget // may be nil
	held   int
}

// resize sets the share for a frame of n bytes. Only growth can fail.
func (s *share) resize(n int) error {
	b := s.budget
	if b == nil {
		return nil
	}
	n = max(n-freeSize, 0)
	limit := b.size
	if n > b.size/32 {
		limit -= b.size / 4
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if n > s.held && b.used+n-s.held > limit {
		return ErrBusy
	}
	b.used += n - s.held
	s.held = n
	return nil
}
