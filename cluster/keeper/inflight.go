package keeper

import (
	"fmt"
	"strings"
	"time"

	"github.com/zerokeeper/zero/fsm"
)

// longFlight is the age at which a transaction blocks a planned switch, unless the drain timeout is longer. The primary's
// agent uses the same limit.
const longFlight = 5 * time.Second

// checkInFlight finds long transactions at the proxies, including read-only ones. A drain would hold writes and wait for them in vain.
func (d *driver) checkInFlight(s *fsm.Switch) fsm.Check {
	least := max(longFlight, time.Duration(s.Settings.DrainTimeout))
	check := fsm.Check{Rule: "no transaction is open for long", OK: true, Input: "none for " + least.String()}
	var long []string
	for _, p := range d.cfg.Store.State().Proxies(s.Cluster) {
		beat := d.presence.Proxy(p)
		if !beat.Fresh() {
			continue // checkProxies reports this proxy
		}
		for _, f := range beat.InFlight[s.Group] {
			if open := time.Duration(f.ForMS) * time.Millisecond; open >= least {
				long = append(long, fmt.Sprintf("%s, at proxy %s, for %v", f.Client, p.ID, open.Round(time.Second)))
			}
		}
	}
	if len(long) > 0 {
		check.OK, check.Input = false, strings.Join(long[:min(len(long), 5)], "; ")
		check.Detail = "a switch would hold all writes and wait for these in vain: let them end, or KILL the connection at its proxy"
	}
	return check
}
