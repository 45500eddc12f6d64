package fleet

import (
	"sync"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
)

// attentionLasts is how long the readiness checks keep their full rate after the last reason for it.
const attentionLasts = 15 * time.Second

// Attention decides whether the daemons may repeat their passed readiness checks slowly. Those checks log in, shake hands and sync
// files, which is most of an idle fleet's work. They need their full rate only while somebody reads the results, or something changes.
type Attention struct {
	env *feature.Env

	mu   sync.Mutex
	last time.Time
}

// Pay notes a reason for the full rate.
func (a *Attention) Pay() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.last = time.Now()
}

// Rests reports whether the checks may be slow.
func (a *Attention) Rests() bool {
	if switchOpen(a.env.Store.State()) {
		a.Pay()
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	return time.Since(a.last) > attentionLasts
}
