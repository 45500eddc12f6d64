package history

import (
	"time"

	"github.com/zerokeeper/zero/agent/mysql"
)

// Size estimates from the manifests how many bytes Copy writes. The first and the last segment count whole.
func (l Line) Size(from mysql.GTIDPos, until time.Time) (bytes int64) {
	route := l.route()
	for p, ok := route.next(from); ok && (until.IsZero() || p.began().Before(until)); p, ok = route.next(from) {
		from, _ = l.follow(p, from)
		bytes += p.To - p.From
	}
	return bytes
}
