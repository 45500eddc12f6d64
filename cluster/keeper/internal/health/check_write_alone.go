package health

import (
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

// aloneNotice is how long before the end of "group write-alone" an operator is called, if writes would then stop.
const aloneNotice = 15 * time.Minute

// checkWriteAlone shows an operator's permission to write without replicas.
func checkWriteAlone(g *fsm.HostGroup, now time.Time, out *report) {
	allowed := g.AloneAllowed
	if !allowed.On || g.Settings.WriteAlone || !g.MayWriteAlone() {
		return
	}
	f := finding.WriteAloneEnds.About(g.Name, "host group %s may write without replicas, allowed %s", g.Name, allowed)
	notice := min(aloneNotice, time.Duration(allowed.Until-allowed.Since)/4)
	endsSoon := !allowed.Active(now.Add(notice).UnixNano())
	if endsSoon && g.Degraded.On() && !g.Degraded.Restoring {
		f.Severity = api.SeverityCritical
		f.Text += ". No replica acknowledges, so writes will stop at that time"
	}
	out.add(f)
}
