package proxy

import (
	"errors"
	"slices"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql"
)

// accountLimits are ER_TOO_MANY_USER_CONNECTIONS and ER_USER_LIMIT_REACHED. They concern only the probes' own account.
var accountLimits = []uint16{1203, 1226}

// noteProbe records since when the primary has accepted no connection, for the answers to clients' logins and pings.
// A server that refuses the probes' account is running, so that is no outage.
func (g *group) noteProbe(address string, err error) {
	g.gate.Probed(address, answered(err))
	if primary, _, _ := g.gate.Current(); primary.Address != address {
		return
	}
	e, _ := errors.AsType[*mysql.MySQLError](err)
	if err == nil || mysql.Refused(err) || e != nil && slices.Contains(accountLimits, e.Code) {
		g.outage.Store(nil)
		return
	}
	now := &mysql.Outage{Address: address, Since: time.Now(), Err: err}
	if before := g.outage.Load(); before != nil && before.Address == address {
		now.Since = before.Since
	}
	g.outage.Store(now)
}
