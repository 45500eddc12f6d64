package health

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/display"
	"github.com/zerokeeper/zero/cluster/keeper/internal/rehearsal"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

const (
	// settling is how long a daemon may still report its failure to reach a keeper that has come back.
	settling = 5 * time.Second
	// namedAtMost bounds the names in one text.
	namedAtMost = 8
)

// caller is a daemon that must reach the next leader.
type caller struct {
	name    string // as in "proxy p1"
	address string // of a keeper
	report  *api.Rehearsal
	subject string // of its own findings
}

// checkRoutes reports what the proxies found when they rehearsed, and the keepers that a daemon could not follow.
func (r *Reporter) checkRoutes(state *fsm.State, out *report) {
	keepers := r.Rehearsal.Keepers()
	var callers []caller
	for _, k := range keepers {
		callers = append(callers, caller{"keeper " + k.Name, k.Address, k.Rehearsal, k.Name})
	}
	lenders := map[string][]string{} // by cluster
	for _, g := range state.Groups() {
		for _, address := range g.Datasources {
			beat := r.Presence.Agent(address)
			if beat.Fresh() && g.OpenSwitch == "" { // no agent rehearses during a switch
				callers = append(callers, caller{name: "the agent of " + address, report: beat.Rehearsal, subject: address})
			}
			mayLead := !slices.Contains([]string{fsm.ApartObserver, fsm.ApartHandsOff}, state.Apart(g, address))
			if beat.Fresh() && beat.Listen != "" && g.Settings.Failsafe && !g.IsFrozen() && mayLead {
				lenders[g.Cluster] = append(lenders[g.Cluster], address)
			}
		}
	}
	for _, p := range state.Proxies("") {
		if beat := r.Presence.Proxy(p); beat.Fresh() && p.Status == api.StatusUp {
			callers = append(callers, caller{name: "proxy " + p.ID, report: beat.Rehearsal, subject: p.ID})
			out.add(judgeProxy(p.ID, beat.Rehearsal, lenders[p.Cluster])...)
		}
	}
	out.add(judgeRoutes(keepers, callers)...)
}

// judgeRoutes describes one finding for each keeper, however many daemons miss it. An older daemon has a finding of its own.
func judgeRoutes(keepers []rehearsal.Keeper, callers []caller) (list []api.Finding) {
	failed, untried := make([]map[string]string, len(keepers)), make([]map[string]string, len(keepers))
	for i := range keepers {
		failed[i], untried[i] = map[string]string{}, map[string]string{}
	}
	peers := make([][]string, len(keepers))
	for _, c := range callers {
		tried := outcomes(c.report, api.TrialKeeper)
		for i, k := range keepers {
			switch why, known := tried[k.Address]; {
			case c.report == nil, c.address == k.Address, known && why == "":
			case known && k.For >= settling:
				failed[i][c.name] = why
				peers[i] = append(peers[i], c.subject)
			default:
				untried[i][c.name] = ""
			}
		}
	}
	for i, k := range keepers {
		if who, why := some(failed[i]); who != "" {
			f := finding.KeeperRouteBroken.About(k.Name,
				"keeper %s (%s) cannot be reached from %s, so writes may stop when the leader changes: %.200s", k.Name, k.Address, who, why)
			f.Peers = peers[i][:min(len(peers[i]), namedAtMost)]
			list = append(list, f)
		}
		if who, _ := some(untried[i]); who != "" {
			list = append(list, finding.RehearsalUnknown.About(k.Name, "keeper %s has not been reached lately from %s", k.Name, who))
		}
	}
	return list
}

// judgeProxy returns a proxy's own findings, and one finding for all agents that the proxy could not ask for a failsafe lease.
func judgeProxy(name string, report *api.Rehearsal, lenders []string) []api.Finding {
	if report == nil {
		return []api.Finding{finding.RehearsalMissing.About(name, "proxy %s is too old for readiness checks, so its disk, its routes and its lend token are untried", name)}
	}
	list, unknown := slices.Clone(report.Findings), slices.Clone(report.Unknown)
	tried, failed, untried := outcomes(report, api.TrialPeer), map[string]string{}, map[string]string{}
	for _, address := range lenders {
		if why, known := tried[address]; !known {
			untried[address] = ""
		} else if why != "" {
			failed[address] = why
		}
	}
	if who, why := some(failed); who != "" {
		list = append(list, finding.LendRefused.New("failsafe would not keep its writes going, because it cannot log in to the agent of %s: %s", who, why))
	}
	if who, _ := some(untried); who != "" {
		unknown = append(unknown, "its login to the agent of "+who+": it has not been tried lately")
	}
	if len(unknown) > 0 {
		list = append(list, finding.RehearsalUnknown.New("it could not check %s", strings.Join(unknown, "; ")))
	}
	list = finding.Bound(list)
	for i := range list {
		list[i].Subject, list[i].Text = name, "proxy "+name+": "+list[i].Text
		if list[i].Kind == string(finding.LendRefused) {
			list[i].Peers = slices.Sorted(maps.Keys(failed))[:min(len(failed), namedAtMost)]
		}
	}
	return list
}

// outcomes returns the errors of one sort of trial by address. The error of a passed trial is empty.
func outcomes(report *api.Rehearsal, of string) map[string]string {
	if report == nil {
		return nil
	}
	found := map[string]string{}
	for _, t := range report.Trials {
		if t.Of == of {
			found[t.Address] = t.Error
		}
	}
	return found
}

// some is display.Names for a list that can hold a whole fleet. It gives the longest reason, because a daemon shortens
// its reasons when it has many.
func some(found map[string]string) (who, why string) {
	names := slices.Sorted(maps.Keys(found))
	for _, name := range names {
		if why == "" || len(names) > namedAtMost && len(found[name]) > len(why) {
			why = found[name]
		}
	}
	if more := len(names) - namedAtMost; more > 0 {
		return strings.Join(names[:namedAtMost], ", ") + " and " + display.Count(more, "other", "others"), why
	}
	return strings.Join(names, ", "), why
}
