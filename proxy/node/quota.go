package node

import (
	"net/netip"
	"sync"
	"time"

	"github.com/zerokeeper/zero/transport/wait"
)

// maxQuotaKeys bounds the table. Further keys are refused until the minute ends.
const maxQuotaKeys = 1 << 15

// quota allows each key a number of events in each minute.
type quota struct {
	limit int

	mu     sync.Mutex
	resets wait.Window // of used
	used   map[string]int
}

func newQuota(limit int) *quota { return &quota{limit: limit} }

func (q *quota) take(key string, now time.Time) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.resets.Allow(now, 1, time.Minute) {
		q.used = make(map[string]int)
	}
	if used := q.used[key]; used >= q.limit || used == 0 && len(q.used) >= maxQuotaKeys {
		return false
	}
	q.used[key]++
	return true
}

// sourceKey counts an IPv6 /64 as one source, because one host can use all of its addresses.
func sourceKey(addr netip.Addr) string {
	if addr = addr.Unmap(); addr.Is6() {
		return netip.PrefixFrom(addr, 64).Masked().String()
	}
	return addr.String()
}
