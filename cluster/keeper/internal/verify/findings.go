package verify

import (
	"cmp"
	"slices"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/cluster/keeper/internal/eligibility"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

// Findings reports what a group's comparisons have found, and what they have missed. No text has a key's value, because hooks
// send findings elsewhere. No finding offers a clone as a command, because only an operator can decide to give rows up.
func Findings(agents feature.Agents, state *fsm.State, hostGroup *fsm.HostGroup, now time.Time) []api.Finding {
	g, v := group{hostGroup, state, agents}, recordOf(state, hostGroup)
	list := append(noFitReplica(g, v), differenceFindings(g, v)...)
	again := finding.Zeroctl("group", "verify", g.Name)
	for _, address := range g.Datasources {
		switch beat, _ := agents.Beat(address); {
		case beat.MySQL.Status != 1:
		case fsm.Uncompared(state, address):
			list = append(list, finding.RowsUncompared.About(address, "server %s has failed as the primary of host group %s, and its rows were not compared since: "+
				"as a replica it acknowledges, but gives no reads, clones or backups, and is promoted last", address, g.Name))
		case v.Full.Skips(address): // verify-incomplete names it
		case fsm.NotFullyCompared(state, address) || eligibility.CrashNotFullyCompared(v, address, &beat):
			list = append(list, crashFinding(hostGroup, v, address, now).With(again))
		}
	}
	switch since := max(v.Scheduled, v.Complete); {
	case v.Scheduled == 0:
	case !slices.ContainsFunc(g.replicas(), func(address string) bool { return !g.absence(address).Chosen }):
		list = append(list, finding.VerifyIncomplete.About(g.Name, "host group %s: %s", g.Name, g.impossible()))
	case v.Failure != "":
		list = append(list, finding.VerifyFailed.About(g.Name, "the last automatic comparison of the rows of host group %s failed: %s", g.Name, v.Failure).With(again))
	case overdue(g.HostGroup, v.Run, since, now.UnixNano()):
		list = append(list, finding.VerifyOverdue.About(g.Name, "no comparison has covered all servers of host group %s since %s, which is over twice verify_every",
			g.Name, timeOf(since).Format(time.RFC3339)).With(again))
	}
	if missed := append(leftOut(v.Full, g.HostGroup), v.Full.Uncompared...); v.Full.ID != "" && len(missed) > 0 {
		list = append(list, finding.VerifyIncomplete.About(g.Name, "the last comparison of host group %s left out %s", g.Name, omissions(missed)))
	}
	if g.Settings.VerifyEvery > 0 && len(v.Nontransactional) > 0 {
		list = append(list, finding.NontransactionalTables.About(g.Name,
			"host group %s has tables without transactions, which can lose rows in a crash or a clone, and are compared after each: %s", g.Name, some(v.Nontransactional)))
	}
	return list
}

func crashFinding(g *fsm.HostGroup, v fsm.Verification, address string, now time.Time) api.Finding {
	f := finding.CrashUncompared.About(address, "server %s of host group %s went through crash recovery, and not all of its tables were compared since: it is in use meanwhile", address, g.Name)
	if next := timeOf(notBefore(g, v)); next.Sub(now) > resultStays {
		return f.Advise("The last automatic comparison was cancelled or has failed, so none starts by itself before %s.", next.Format(time.RFC3339))
	}
	return f
}

// overdue does not count the time of an open run, because a large group may need longer than its interval.
func overdue(g *fsm.HostGroup, r fsm.VerifyRun, since, now int64) bool {
	if r.Running() && r.Whole() {
		now = r.Started
	}
	return now-since > 2*g.Settings.VerifyEvery+int64(longestDelay)
}

// noFitReplica reports that every replica which may be promoted lacks rows of the primary.
func noFitReplica(g group, v fsm.Verification) []api.Finding {
	replicas := slices.DeleteFunc(g.replicas(), func(address string) bool {
		return g.state.Apart(g.HostGroup, address) == fsm.ApartObserver || slices.Contains(g.Settings.Never, address)
	})
	drifted := fsm.Drift(g.state, g.Primary()) != "" // primary-drifted is as urgent, and advises against a rebuild
	if drifted || !eligibility.AllLackRows(v, g.Primary(), replicas) {
		return nil
	}
	var tables []string
	for _, d := range v.Differences {
		if slices.ContainsFunc(replicas, func(address string) bool { return eligibility.Lacks(d, g.Primary(), address) }) {
			tables = union(tables, []string{cmp.Or(d.Table, "further tables")})
		}
	}
	f := finding.NoFitReplica.About(g.Name, "every replica of host group %s lacks rows of its primary %s, or has other values, in %s: "+
		"only the primary has what clients have seen, and no lossless failover or hand-over can replace it", g.Name, g.Primary(), some(tables))
	return []api.Finding{f.Advise("`%s` shows where they differ. %s Begin with `%s`.", finding.Zeroctl("group", "verify", g.Name, "--last").Shell, f.Remedy,
		finding.Zeroctl("clone", "start", replicas[0], "--from", g.Primary(), "--force").Shell)}
}

const unbarred = "no server is rebuilt for that, and only one that lacks rows of the primary is barred"

func promotion(v fsm.Verification, g group, address string) string {
	if eligibility.LackedTable(v, g.Primary(), address) != "" {
		return "does not replace the primary"
	}
	return "is promoted last"
}

func differenceFindings(g group, v fsm.Verification) (list []api.Finding) {
	// add reports the differences that match, in one finding. format takes the subject, the group and the objects.
	add := func(kind finding.Kind, subject, format string, match func(fsm.Difference) bool) {
		var objects []string
		for _, d := range v.Differences {
			name := cmp.Or(d.Table, "further objects")
			if kind == finding.DataDisputed || kind == finding.PrimaryOutvoted {
				name += " (" + sidesText(d) + ")"
			}
			if match(d) && !slices.Contains(objects, name) {
				objects = append(objects, name)
			}
		}
		if len(objects) > 0 {
			f := kind.About(subject, format, subject, g.Name, some(objects))
			list = append(list, f.Advise("`%s` shows where they differ. %s", finding.Zeroctl("group", "verify", g.Name, "--last").Shell, f.Remedy))
		}
	}
	for _, address := range g.Datasources {
		drifted := func(d fsm.Difference) bool { return slices.Contains(d.Drifted, address) }
		if address == g.Primary() {
			add(finding.PrimaryDrifted, address, "server %s became the primary of host group %s after it had drifted, so clients may miss rows of %s", drifted)
		} else {
			add(finding.ReplicaDrifted, address, "server %s of host group %s differs from the majority in %s: it still acknowledges, "+
				"but gives no reads, clones or backups, and "+promotion(v, g, address), drifted)
		}
		add(finding.PrimaryOutvoted, address, "server %s, as the primary of host group %s, differed from a majority of replicas in %s: "+unbarred,
			func(d fsm.Difference) bool { return d.Odd == address && !drifted(d) })
	}
	add(finding.DataDisputed, g.Name, "the servers of host group %[2]s differ in %[3]s, and no majority agrees: "+unbarred,
		func(d fsm.Difference) bool { return undecided(d) && (d.Odd == "" || slices.Contains(d.Drifted, d.Odd)) })
	return list
}
