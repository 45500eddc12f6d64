package health

import (
	"cmp"
	"slices"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/display"
	"github.com/zerokeeper/zero/cluster/keeper/internal/position"
	"github.com/zerokeeper/zero/cluster/keeper/internal/replicas"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

// checkRecord reports what endangers a group's acknowledged writes.
func (r *Reporter) checkRecord(state *fsm.State, g *fsm.HostGroup, out *report) {
	if g.Degraded.On() {
		f := finding.GroupDegraded.About(g.Name, "host group %s is %s; what is written now may be lost with %s",
			g.Name, replicas.Degradation(g), g.Primary())
		if g.Degraded.Alone { // the operator has chosen that
			f.Severity = api.SeverityWarning
		}
		out.add(f)
	}
	checkWriteAlone(g, r.Env.Now(), out)
	r.checkStranger(state, g, out)
	r.checkRestart(g, out)
	r.checkLoss(g, out)
	checkLossyFailovers(state, g, r.Env.Now(), out)
	if stuck := r.Replicas.Stuck(state, g); stuck != "" {
		out.add(finding.WritesWait.About(g.Name, "host group %s: %s (policy %s)", g.Name, stuck, cmp.Or(g.Settings.Policy, fsm.PolicyLossless)))
	}
	gone := slices.DeleteFunc(g.ReplicaSet(), func(a string) bool { return slices.Contains(g.Datasources, a) })
	for _, address := range slices.Concat(g.Datasources, gone) {
		switch recorded := g.Replica(address); {
		case address == g.Primary() || recorded == fsm.ReplicaMember || g.OpenSwitch != "":
		case !slices.Contains(g.Datasources, address):
			out.add(finding.ReplicaRemoved.About(address, "%s is not in host group %s any more, and has not confirmed that it acknowledges nothing", address, g.Name))
		case r.Presence.Agent(address).Fresh() || !r.leading(): // a silent agent is already reported
			f := finding.ReplicaUnrecorded.About(address, "%s cannot take over: %s", datasource(g, address), replicas.NotMember(recorded))
			if why, _ := r.Replicas.Unready(state, g, address); why != "" && recorded == "" && r.Presence.Agent(address).Receiving {
				f.Text += "; " + why
			}
			out.add(f)
		}
	}
}

// checkStranger reports a server outside the record that has acknowledged commits (R28).
func (r *Reporter) checkStranger(state *fsm.State, g *fsm.HostGroup, out *report) {
	switch mark := r.Replicas.Stranger(state, g); {
	case mark.Until != "":
		out.add(finding.StrangerWrites.About(g.Name,
			"host group %s: %s: a lossless failover needs a semi-sync replica with %s", g.Name, replicas.DescribeStranger(mark),
			position.Brief(mark.Until)))
	case replicas.IsRelease(mark):
		out.add(finding.StrangerWrites.About(g.Name,
			"host group %s: %s: no failover is lossless until the primary runs with semi-sync again", g.Name, replicas.DescribeStranger(mark)))
	case mark.Marked():
		out.add(finding.Stranger.About(g.Name, "host group %s: %s acknowledges writes since %s and is not in the semi-sync set, so no failover is lossless",
			g.Name, mark.Hosts, display.Time(mark.Since).Format(time.RFC3339)).
			With(stopAcknowledging(r.Presence.Agent(g.Primary()).Acknowledgers, mark.Hosts)...))
	}
}

// checkLoss reports a primary that has opened without confirmed commits, or may have.
func (r *Reporter) checkLoss(g *fsm.HostGroup, out *report) {
	if !replicas.ShowsLoss(g, r.Env.Now()) {
		return
	}
	kind := finding.CommitsUnprotected
	if g.Loss.Breach {
		kind = finding.CommitsLost
	}
	out.add(kind.About(g.Name, "host group %s, at %s: %s", g.Name, display.Time(g.Loss.Since).Format(time.RFC3339), g.Loss.What))
}

// checkRestart reports a restarted primary that is kept read-only. It offers no command that loses writes, because an operator must
// decide that.
func (r *Reporter) checkRestart(g *fsm.HostGroup, out *report) {
	hold, held := r.Replicas.Hold(g)
	if !held {
		return
	}
	primary, reopen := g.Primary(), finding.Zeroctl("group", "reopen", g.Name, "--reason", "TEXT").Shell
	f := finding.PrimaryRestarted.About(g.Name, "host group %s: %s was restarted", g.Name, primary)
	switch {
	case hold.Rewound:
		f.Text += " without the data of its last transactions, and stays read-only"
		f = f.Advise("Fail over.").With(failOver(g, "the primary lost data"))
	case hold.Alone:
		f.Text += " without " + hold.Lacks + ", which clients saw confirmed, and stays read-only"
		f = f.Advise("No replica that answers has them all. Put the primary's newest data back, or bring back the replica that has them and fail over. `%s` gives them up.", reopen)
	case hold.Lacks != "":
		f.Text += " without " + hold.Lacks + ", which replicas have received, and stays read-only"
		f = f.Advise("Fail over to keep those transactions. `%s` gives them up.", reopen).With(failOver(g, "the primary lost transactions"))
	default:
		f.Text += ", and stays read-only: " + hold.Doubt
		if hold.Lasting && g.Stranger.Marked() {
			f = f.Advise("Put the primary's newest data back. Or save what only that server has, and make the primary %s with `%s`.", opened(g), reopen)
		} else if hold.Lasting {
			f = f.Advise("Bring that server and its agent back, or make the primary %s with `%s`.", opened(g), reopen)
		}
	}
	out.add(f)
}
