package traffic

import (
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
)

// reason says why the proxy refuses a connection.
type reason int

const (
	admitted reason = iota
	badFrame
	noService
	badSource
	badToken
	noHost
	draining
	tooMany
	forbidden
	unreachable
)

// reasons gives each reason's label in metrics and its message in the log.
var reasons = [...]struct {
	label, message string
	level          hclog.Level
}{
	badFrame:    {"frame", "the frame is malformed or incomplete", hclog.Info},
	noService:   {"service", "the service is unknown", hclog.Info},
	badSource:   {"source", "the source is not allowed", hclog.Info},
	badToken:    {"token", "the token is wrong or revoked", hclog.Info},
	noHost:      {"field", "the field is unknown, and the service has no default host", hclog.Info},
	draining:    {"draining", "the service is draining", hclog.Info},
	tooMany:     {"limit", "too many connections are open", hclog.Warn},
	forbidden:   {"forbidden", "the target is forbidden; see --allow-targets", hclog.Warn},
	unreachable: {"unreachable", "the target is unreachable", hclog.Warn},
}

// logEvery is the least time between two lines for one service and reason. The other lines have level debug.
const logEvery = 10 * time.Second

// refusals counts by reason.
type refusals [len(reasons)]struct {
	count  atomic.Int64
	logged atomic.Pointer[time.Time]
}

func (r *refusals) note(log hclog.Logger, why reason, source netip.AddrPort, details []any) {
	total, level := r[why].count.Add(1), hclog.Debug
	if last := r[why].logged.Load(); (last == nil || time.Since(*last) > logEvery) && r[why].logged.CompareAndSwap(last, new(time.Now())) {
		level = reasons[why].level
	}
	log.Log(level, "refused a connection: "+reasons[why].message, append(details, "source", source, "total", total)...)
}
