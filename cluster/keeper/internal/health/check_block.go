package health

import (
	"strings"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/display"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

// viewPending returns the block that a group's last automatic failover puts on the next, or nil.
func viewPending(g *fsm.HostGroup, now time.Time) *api.PendingAck {
	id, until := g.AckPending(now.UnixNano())
	if id == "" {
		return nil
	}
	block := &api.PendingAck{Switch: id, Until: display.Time(until), ArmsItself: g.ArmsItself()}
	if limited := min(g.LimitedUntil(), until); block.ArmsItself && limited > now.UnixNano() {
		block.LimitedUntil = display.Time(limited)
	}
	return block
}

// blockKind returns the kind of finding that reports a block, or "" for nil.
func blockKind(block *api.PendingAck) finding.Kind {
	switch {
	case block == nil:
		return ""
	case !block.ArmsItself:
		return finding.FailoverUnreviewed
	case !block.LimitedUntil.IsZero():
		return finding.FailoverLimited
	}
	return finding.FailoverRearming
}

// checkBlock reports that the last automatic failover holds back the next.
func (r *Reporter) checkBlock(state *fsm.State, g *fsm.HostGroup, out *report) {
	block := viewPending(g, r.Env.Now())
	if block == nil {
		return
	}
	id, until := block.Switch, block.Until.Format(time.RFC3339)
	switch kind := blockKind(block); kind {
	case finding.FailoverLimited:
		out.add(kind.About(g.Name, "host group %s has reached failovers_per_hour (%d) with failover %s: it gets no automatic failover until %s",
			g.Name, g.Settings.FailoversPerHour, id, block.LimitedUntil.Format(time.RFC3339)))
	case finding.FailoverRearming:
		f := kind.About(g.Name, "after failover %s of host group %s, automatic failover arms itself when all servers are back, or at %s", id, g.Name, until)
		if missing := r.Survey.NotBack(state, g); r.leading() && len(missing) > 0 {
			f.Text += "; it waits for " + strings.Join(missing, ", ")
		}
		out.add(f)
	default:
		f := kind.About(g.Name, "failover %s of host group %s is not acknowledged: the next automatic failover waits for `zeroctl switch ack %s`, or until %s",
			id, g.Name, id, until)
		if s := state.Switch(id); s != nil && s.MayBeLost != "" {
			f.Text += "; acknowledged writes may be lost: " + s.MayBeLost
		}
		out.add(f.With(finding.Zeroctl("switch", "show", id), finding.Zeroctl("switch", "ack", id, "--reason", "reviewed")))
	}
}
