package verify

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
)

// An open run first makes a pass over the tables that crashed servers wrote last. A pass that goes wrong fails no run,
// because the run over all tables also ends the wait of those servers.

const (
	// A pass begins with shorter pauses, because a server waits for it. Large tables then get the usual ones.
	promptPercent = 50
	promptFor     = time.Minute
)

var passAgain = wait.Backoff{Min: 15 * time.Second, Max: longestDelay}

// recentWork is what a worker knows of passes beyond the record.
type recentWork struct {
	pass      int64    // the start of the pass that the next two belong to
	tables    []string // a new leader asks for them again
	leftOut   []string // replicas that have held the pass up, and do not wait for it
	postponed map[fsm.ServerStart]postponement
}

type postponement struct {
	until time.Time
	pause time.Duration
}

// beginPass opens a pass if a server awaits one. That replaces an open pass, whose cursor may be past the server's tables.
func (w *worker) beginPass(ctx context.Context, g group) error {
	pass := &w.record.Run.Recent
	awaiting := slices.DeleteFunc(g.awaitingPass(w.record), func(s fsm.ServerStart) bool { return time.Now().Before(w.recent.postponed[s].until) })
	if !slices.ContainsFunc(awaiting, func(s fsm.ServerStart) bool { return !slices.Contains(pass.Servers, s) }) {
		return nil
	}
	started := w.env.Now().UnixNano()
	tables, known := w.fetchRecent(ctx, g, awaiting)
	if !slices.ContainsFunc(known, func(s fsm.ServerStart) bool { return !slices.Contains(pass.Servers, s) }) {
		return nil
	}
	*pass = fsm.RecentPass{Servers: known, Started: started}
	w.recent.pass, w.recent.tables, w.recent.leftOut = started, tables, nil
	clear(w.hinders)
	err := w.save(ctx)
	if code, _ := api.CodeOf(err); code == api.UpgradeFirst || code == api.NotReady { // some keeper cannot store a pass
		w.postpone(err.Error(), known...)
		return nil
	}
	return err
}

// fetchRecent returns the recent tables of those servers whose agents know them, and postpones the others.
func (w *worker) fetchRecent(ctx context.Context, g group, servers []fsm.ServerStart) (tables []string, known []fsm.ServerStart) {
	for _, s := range slices.Clone(servers) {
		more, err := w.withRecentOf(ctx, g, s.Address, tables)
		if err != nil {
			w.postpone(err.Error(), s)
			continue
		}
		tables, known = more, append(known, s)
	}
	return tables, known
}

func (w *worker) withRecentOf(ctx context.Context, g group, address string, tables []string) ([]string, error) {
	ctx, cancel := context.WithTimeout(ctx, api.CompareGraceMS*time.Millisecond)
	defer cancel()
	var answer api.RecentTables
	if err := w.env.Agents.Order(ctx, address, api.RecentTablesFetch, g.uncheckedCrashes(w.record, address, w.env.Now()), &answer); err != nil {
		return nil, err
	}
	tables = union(tables, answer.Tables)
	text, err := json.Marshal(tables)
	if len(text) > api.MaxRecentBytes {
		return nil, errors.New("their names do not fit into one order")
	}
	return tables, err
}

// postpone takes servers out of the pass, and keeps them out of the next ones for a while. That is at least as long as the
// pass has taken, so that the run gets on.
func (w *worker) postpone(why string, servers ...fsm.ServerStart) {
	pass := &w.record.Run.Recent
	for _, s := range servers {
		pause := passAgain.After(w.recent.postponed[s].pause)
		if slices.Contains(pass.Servers, s) {
			pause = max(pause, w.env.Now().Sub(time.Unix(0, pass.Started)))
		}
		maps.DeleteFunc(w.recent.postponed, func(old fsm.ServerStart, _ postponement) bool { return old.Address == s.Address })
		w.recent.postponed[s] = postponement{time.Now().Add(pause), pause}
		w.env.Log.Info("a crashed server's recently written tables were not compared first", "datasource", s.Address, "reason", short(why), "retry", pause)
	}
	pass.Servers = slices.DeleteFunc(slices.Clone(pass.Servers), func(s fsm.ServerStart) bool { return slices.Contains(servers, s) })
	if len(pass.Servers) == 0 {
		*pass = fsm.RecentPass{}
	}
}

// giveUp postpones servers, and stores that.
func (w *worker) giveUp(ctx context.Context, why string, servers ...fsm.ServerStart) (time.Duration, error) {
	w.postpone(why, servers...)
	return 0, w.save(ctx)
}

// awaitInPass waits for a server that the pass needs, and in the end gives up on those that depend on it.
func (w *worker) awaitInPass(ctx context.Context, address, reason string, patience time.Duration) (time.Duration, error) {
	why, servers := address+": "+reason, w.record.Run.Recent.Servers
	if w.hindered(address) < patience {
		return w.stall(ctx, why)
	}
	if i := slices.IndexFunc(servers, func(s fsm.ServerStart) bool { return s.Address == address }); i >= 0 {
		return w.giveUp(ctx, why, servers[i])
	}
	return w.giveUp(ctx, why, servers...)
}

// advancePass is advance for the open pass.
func (w *worker) advancePass(ctx context.Context, g group) (time.Duration, error) {
	pass := &w.record.Run.Recent
	for _, s := range pass.Servers {
		if a := g.absence(s.Address); a.Reason != "" {
			return w.awaitInPass(ctx, s.Address, a.Reason, absentPatience)
		}
		if !slices.Contains(g.starts(), s) {
			return w.giveUp(ctx, "it has restarted or left the host group", s)
		}
	}
	if w.recent.pass != pass.Started {
		w.recent.pass, w.recent.leftOut = pass.Started, nil
		w.recent.tables, _ = w.fetchRecent(ctx, g, pass.Servers)
		return 0, w.save(ctx)
	}
	request := w.passRequest(g)
	if len(request.Replicas) == 0 || !g.comparesRecent(g.Primary()) {
		return w.giveUp(ctx, "no replica can take part, or the primary's agent is too old", pass.Servers...)
	}
	answer, err := w.order(ctx, g, request)
	if err != nil {
		return w.awaitInPass(ctx, g.Primary(), err.Error(), behindPatience)
	}
	moved, news := answer.Cursor != pass.Cursor, w.takeDifferences(g, answer, g.crashedPrimary(w.record))
	if moved || answer.Done {
		pass.Cursor, w.advanced = answer.Cursor, time.Now()
		w.waits = fmt.Sprintf("the tables written before a crash go first, and %d of them are compared", answer.Tables)
		clear(w.hinders)
	}
	switch {
	case len(answer.Uncompared) > 0:
		return w.giveUp(ctx, answer.Uncompared[0].Table+" could not be compared", pass.Servers...)
	case answer.Done:
		finishPass(&w.record, g)
		w.waits = ""
		return 0, w.save(ctx)
	case news || moved && time.Since(w.saved) >= saveEvery:
		return 0, w.save(ctx)
	case len(answer.Obstacles) > 0:
		return w.meetInPass(ctx, g, answer.Obstacles[0])
	case !moved:
		return w.stall(ctx, nothingCompared)
	}
	return 0, nil
}

// passRequest waits for no absent replica, because those that have not crashed only vote.
func (w *worker) passRequest(g group) api.CompareRequest {
	pass := w.record.Run.Recent
	request := api.CompareRequest{Cursor: pass.Cursor, Recent: &api.RecentTables{Tables: w.recent.tables}, Percent: percentOf(w.record.Run)}
	request.Replicas = slices.DeleteFunc(g.replicas(), func(address string) bool {
		return !has(pass.Servers, address) && (!g.present(address) || slices.Contains(w.recent.leftOut, address))
	})
	if w.env.Now().Sub(time.Unix(0, pass.Started)) < promptFor {
		request.Percent = cmp.Or(request.Percent, promptPercent)
	}
	return request
}

func (w *worker) meetInPass(ctx context.Context, g group, o api.CompareObstacle) (time.Duration, error) {
	onlyVotes := slices.Contains(g.replicas(), o.Server) && !has(w.record.Run.Recent.Servers, o.Server)
	if onlyVotes && !slices.Contains(w.recent.leftOut, o.Server) {
		w.recent.leftOut = append(w.recent.leftOut, o.Server)
		return 0, nil
	}
	return w.awaitInPass(ctx, o.Server, o.Reason, patienceWith(o))
}

// finishPass ends a pass that has reached its last table, and records the servers that agree with the primary.
func finishPass(v *fsm.Verification, g group) {
	for _, s := range v.Run.Recent.Servers {
		if v.Disputed(g.Primary(), s.Address) {
			continue
		}
		others := slices.DeleteFunc(slices.Clone(v.RecentChecks), func(c fsm.RecentCheck) bool {
			return c.Server.Address == s.Address || !slices.Contains(g.Datasources, c.Server.Address)
		})
		v.RecentChecks = append(others, fsm.RecentCheck{Server: s, At: v.Run.Recent.Started})
	}
	v.Run.Recent = fsm.RecentPass{}
}

// firstPassDue reports whether a run should start for a server that has had no pass yet, even if the last run has failed or
// has left it out. Crashes in a row cause both.
func (w *worker) firstPassDue(g group, now int64) bool {
	if r := w.record.Run; r.State == fsm.TaskCancelled || now < r.Ended+int64(resultStays) {
		return false
	}
	return slices.ContainsFunc(g.awaitingPass(w.record), func(s fsm.ServerStart) bool { return w.recent.postponed[s].pause == 0 })
}
