package tunnel

import (
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	protocol "github.com/zerokeeper/zero/transport/tunnel"
)

// The log takes warnBurst warnings with the same message in each warnPeriod.
const (
	warnBurst  = 10
	warnPeriod = 10 * time.Second
)

// reporter tells the user what happens.
type reporter struct {
	log     hclog.Logger
	onEvent func(Event)
	file    *identityFile

	visitors  protocol.VisitorLog // at this client's ports
	delivered protocol.VisitorLog // to this client's targets

	mu     sync.Mutex
	quotas map[string]quota // by message
}

type quota struct {
	since time.Time
	used  int
}

func (r *reporter) event(e Event) {
	id := r.file.get()
	e.ClientID, e.TunnelID = id.ClientID, id.TunnelID
	r.mu.Lock()
	defer r.mu.Unlock()
	r.onEvent(e)
}

// warn logs at a bounded rate, so that visitors cannot fill the disk. The message must be a constant.
func (r *reporter) warn(message string, args ...any) {
	r.mu.Lock()
	defer r.mu.Unlock()
	q := r.quotas[message]
	if time.Since(q.since) > warnPeriod {
		if q.used > warnBurst {
			args = append(args, "suppressed", q.used-warnBurst)
		}
		q = quota{since: time.Now()}
	}
	if q.used++; q.used <= warnBurst {
		r.log.Warn(message, args...)
	}
	r.quotas[message] = q
}
