package health

import (
	"strings"

	"github.com/zerokeeper/zero/cluster/keeper/internal/position"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

// checkAwaited adds a finding if the primary is still down after its replicas' hosts have restarted (R36). It returns whether it added
// one.
func (r *Reporter) checkAwaited(state *fsm.State, g *fsm.HostGroup, out *report) bool {
	primary := g.Primary()
	if !r.leading() || g.IsFrozen() || g.OpenSwitch != "" {
		return false
	}
	d := r.Survey.Diagnose(state, g)
	if d.Awaited == nil || !d.Gone {
		return false
	}
	code, why := api.CodeOf(d.Awaited)
	f := finding.PrimaryAwaited.About(g.Name, "host group %s %s, and waits for its primary %s: %s", g.Name, withoutPrimary(g), primary, why)
	if !g.Site.Writes() {
		f = f.Advise("Start the primary's host and its server.")
	}
	if code == api.MayLoseWrites {
		var kept []string
		for _, address := range g.ReplicaSet() {
			beat := r.Presence.Agent(address)
			if has := position.Read(beat.Received).Union(position.Read(beat.Applied)); has.Err() == nil && !has.Empty() {
				kept = append(kept, address+" has "+position.Text(has))
			}
		}
		if len(kept) > 0 {
			f.Text += "; " + strings.Join(kept, ", ") + ", and a failover may lose every later write"
		}
		f = f.Advise("Start the primary's host and its server, which then becomes %s by itself. If the primary is lost for good, give up those writes: `%s`", opened(g),
			finding.Zeroctl("switch", "start", "--group", g.Name, "--failover", "--policy", fsm.PolicyAvailable, "--reason", "lost").Shell)
	}
	out.add(f)
	return true
}
