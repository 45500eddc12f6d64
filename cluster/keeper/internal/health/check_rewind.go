package health

import (
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

// checkRewind reports an unfinished rewind, and the servers of the history that a rewind gave up.
func (r *Reporter) checkRewind(state *fsm.State, g *fsm.HostGroup, out *report) {
	r.checkForgottenRewind(g, out)
	if !g.Rewind.IsOpen() && !g.Rewind.Closed && len(g.History.Abandoned) == 0 {
		return
	}
	view := r.Rewinds.View(state, g)
	expected := g.Rewind.Target.IsCopy() && advances(view, r.Env.Now())
	if kind, writes := finding.RewindOpen, "open"; view.Open || g.Rewind.Closed {
		if g.Rewind.Holds() {
			kind, writes = finding.RewindHolds, "closed"
		}
		f := kind.About(g.Name, "in-place PITR %s of host group %s is %s since %s, and writes are %s",
			view.ID, g.Name, view.State, time.UnixMilli(view.SinceMS).UTC().Format(time.RFC3339), writes)
		if g.Rewind.Target.IsCopy() { // it holds no write, because a standby takes none
			f = finding.RewindOpen.About(g.Name, "host group %s copies its source, and is %s since %s",
				g.Name, view.State, time.UnixMilli(view.SinceMS).UTC().Format(time.RFC3339)).Advise("Wait for the copy, or remove what it waits for.")
		}
		if view.Waits != "" {
			f.Text += ": " + view.Waits
		}
		out.add(noteUntil(f, !expected).With(finding.Zeroctl("backup", "rewind", g.Name, "--status")))
	}
	for _, s := range view.Replicas {
		f := finding.HistoryAbandoned.About(s.Address, "%s is of no use until it is rebuilt: %s", datasource(g, s.Address), fsm.WhyApart(fsm.ApartAbandoned))
		if g.Rewind.Target.IsCopy() {
			f = finding.HistoryAbandoned.About(s.Address, "%s is of no use until it is rebuilt: it has the data from before the copy of the source", datasource(g, s.Address))
		}
		if s.Waits != "" && r.leading() {
			f.Text += "; the rebuild waits: " + s.Waits
		}
		out.add(noteUntil(f, !expected))
	}
}

// advances reports whether a copy, with the rebuilds after it, goes on without a person.
func advances(view api.Rewind, now time.Time) bool {
	for _, s := range view.Replicas {
		if s.Clone != nil && s.Clone.Error == "" {
			return true
		}
	}
	loads := view.State == fsm.RewindRestoring && view.Waits == ""
	backsUp := view.State == fsm.RewindFinishing && view.Progress != nil
	return loads || backsUp || now.Sub(time.UnixMilli(view.SinceMS)) < sitePatience
}

// checkForgottenRewind reports a server that returns to restored keepers with the mark of a rewind that they do not know.
// No clone clears that mark, and the agent refuses a promotion (R31).
func (r *Reporter) checkForgottenRewind(g *fsm.HostGroup, out *report) {
	for _, address := range g.Datasources {
		beat := r.Presence.Agent(address)
		reports := beat.Fresh() && beat.HostGroup == g.Name
		knowsLaterRewind := beat.History != nil && beat.History.Rewound > g.History.Rewound
		if !g.IsFrozen() && reports && knowsLaterRewind && fsm.History(*beat.History).Abandons(address) {
			out.add(finding.HistoryAbandoned.About(address, "%s has the timeline that an in-place PITR gave up, and the keepers were restored from before it: "+
				"clone the server, then stop its agent, run `zeroagent reset`, and start the agent", datasource(g, address)))
		}
	}
}
