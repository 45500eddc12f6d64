package clients

import (
	"time"

	"github.com/zerokeeper/zero/transport/api"
)

// oldXA is the age at which the other servers' last views must list a prepared XA transaction too.
const oldXA = 2 * viewEvery

// xaAges says when each prepared XA transaction was first seen. It is nil if the previous reading has failed.
type xaAges map[uint32]time.Time

// next fills in xa.Old, and returns the ages for the next reading. What a starting server has recovered is old at once.
func (ages xaAges) next(xa *api.PreparedXA) xaAges {
	next := xaAges{}
	if xa == nil {
		return next
	}
	for _, id := range xa.All {
		since, seen := ages[id]
		if !seen && ages != nil {
			since = time.Now()
		}
		next[id] = since
		if time.Since(since) >= oldXA {
			xa.Old = append(xa.Old, id)
		}
	}
	return next
}
