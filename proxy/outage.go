package proxy

import (
	"time"

	"github.com/zerokeeper/zero/proxy/mysql"
)

// noteProbe tells logins and pings since when the primary has taken no connection. A refused account proves a living server.
func (g *group) noteProbe(address string, err error) {
	if primary, _, _ := g.gate.Current(); primary.Address != address {
		return
	}
	if err == nil || mysql.Refused(err) {
		g.outage.Store(nil)
		return
	}
	now := &mysql.Outage{Address: address, Since: time.Now(), Err: err}
	if before := g.outage.Load(); before != nil && before.Address == address {
		now.Since = before.Since
	}
	g.outage.Store(now)
}
