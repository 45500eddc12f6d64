package verify

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/eligibility"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

const (
	saveEvery  = time.Minute
	retryEvery = time.Second

	absentPatience = 30 * time.Second // for a replica that is away, as after a switch or an election
	behindPatience = 5 * time.Minute  // for one that lags
	runPatience    = 15 * time.Minute // without progress; then the run fails

	nothingCompared = "the last slice has compared nothing"
)

// advance does the next step of the open run, and returns the pause before the one after it.
func (w *worker) advance(ctx context.Context, g group) (time.Duration, error) {
	r := &w.record.Run
	if why := g.busy(); why != "" {
		clear(w.hinders)
		return w.stall(ctx, why)
	}
	if err := w.beginPass(ctx, g); err != nil {
		return 0, err
	}
	if len(r.Recent.Servers) > 0 {
		return w.advancePass(ctx, g)
	}
	replicas, awaited := w.participants(g)
	switch {
	case awaited != "":
		return w.stall(ctx, awaited)
	case len(replicas) == 0:
		return 0, w.fail(ctx, noReplica(r.Skipped))
	}
	request := api.CompareRequest{Replicas: replicas, Cursor: r.Cursor, Only: r.Only, Nontransactional: r.Nontransactional, Percent: percentOf(*r)}
	answer, err := w.order(ctx, g, request)
	if code, _ := api.CodeOf(err); code == api.BadRequest || code == api.UnknownRequest {
		return 0, w.fail(ctx, err.Error())
	} else if err != nil {
		return w.stall(ctx, fmt.Sprintf("the primary %s: %v", g.Primary(), err))
	}
	moved := answer.Cursor != r.Cursor
	if moved {
		w.advanced, w.waits = time.Now(), ""
		clear(w.hinders)
	}
	news := w.take(g, answer)
	if answer.Done {
		finish(&w.record, g.HostGroup, w.env.Now().UnixNano())
		return 0, w.save(ctx)
	}
	if news || moved && time.Since(w.saved) >= saveEvery {
		if err := w.save(ctx); err != nil {
			return 0, err
		}
	}
	if moved && len(answer.Obstacles) == 0 {
		return 0, nil
	}
	return w.meet(ctx, g, answer.Obstacles)
}

// percentOf returns the Percent of a run's orders.
func percentOf(r fsm.VerifyRun) int {
	if r.Unthrottled {
		return 100
	}
	return 0
}

// participants returns the replicas for the next slice, or says which is awaited. It leaves the others out of the run.
func (w *worker) participants(g group) (replicas []string, awaited string) {
	r := &w.record.Run
	for _, address := range g.replicas() {
		switch a := g.absence(address); {
		case r.Skips(address):
		case !has(r.Servers, address):
			w.skip(fsm.Omission{Name: address, Reason: "it joined during the comparison"})
		case a.Reason == "":
			replicas = append(replicas, address)
		case a.lasting || w.hindered(address) >= absentPatience:
			w.skip(a.Omission)
		default:
			awaited = address + ": " + a.Reason
		}
	}
	return replicas, awaited
}

// hindered returns how long a replica has held the run up.
func (w *worker) hindered(address string) time.Duration {
	if _, known := w.hinders[address]; !known {
		w.hinders[address] = time.Now()
	}
	return time.Since(w.hinders[address])
}

func (w *worker) skip(o fsm.Omission) {
	w.record.Run.Skipped = append(slices.Clip(w.record.Run.Skipped), o)
}

// meet waits for the servers that ended a slice early, and in the end goes on without them.
func (w *worker) meet(ctx context.Context, g group, obstacles []api.CompareObstacle) (time.Duration, error) {
	maps.DeleteFunc(w.hinders, func(address string, _ time.Time) bool {
		return !slices.ContainsFunc(obstacles, func(o api.CompareObstacle) bool { return o.Server == address })
	})
	why := nothingCompared
	for _, o := range obstacles {
		why = o.Server + ": " + o.Reason
		switch {
		case o.Kind == api.ObstacleAccount:
			return 0, w.fail(ctx, why)
		case slices.Contains(g.replicas(), o.Server) && !w.record.Run.Skips(o.Server) && w.hindered(o.Server) >= patienceWith(o):
			w.skip(fsm.Omission{Name: o.Server, Reason: short(o.Reason)})
		case slices.Contains(g.replicas(), o.Server):
			why += fmt.Sprintf("; after %v the comparison goes on without it", patienceWith(o))
		}
	}
	return w.stall(ctx, why)
}

func patienceWith(o api.CompareObstacle) time.Duration {
	if o.Kind == api.ObstacleBehind {
		return behindPatience
	}
	return absentPatience
}

func (w *worker) stall(ctx context.Context, why string) (time.Duration, error) {
	w.waits = short(why)
	if time.Since(w.advanced) >= runPatience {
		return 0, w.fail(ctx, fmt.Sprintf("no progress for %.0f minutes: %s", runPatience.Minutes(), why))
	}
	return retryEvery, nil
}

func (w *worker) fail(ctx context.Context, why string) error {
	r := &w.record.Run
	r.State, r.Ended, r.Error, r.Cursor = fsm.TaskFailed, w.env.Now().UnixNano(), short(why), ""
	w.postpone(why, r.Recent.Servers...)
	if r.Auto {
		w.record.Failure = r.Error
	}
	w.env.Log.Warn("a comparison of rows has failed", "group", w.record.Group, "id", r.ID, "error", r.Error)
	return w.save(ctx)
}

// take enters a slice's results, and reports whether they hold a new verdict.
func (w *worker) take(g group, a api.CompareAnswer) (news bool) {
	v, r := &w.record, &w.record.Run
	if len(r.Only) == 0 && (len(a.Nontransactional) > 0 || r.Cursor == "" && len(a.Obstacles) == 0) {
		v.Nontransactional = a.Nontransactional
	}
	if a.Done || a.Cursor != r.Cursor {
		r.Cursor, r.Table, r.Tables, r.TablesTotal, r.Rows, r.RowsTotal = a.Cursor, short(a.Table), a.Tables, a.TablesTotal, a.Rows, a.RowsTotal
	}
	for _, u := range a.Uncompared {
		switch name := short(u.Table); {
		case slices.ContainsFunc(r.Uncompared, func(o fsm.Omission) bool { return o.Name == name }):
		case len(r.Uncompared) == fsm.MaxVerifyItems:
			r.Truncated = true
		default:
			r.Uncompared = append(slices.Clip(r.Uncompared), fsm.Omission{Name: name, Reason: short(u.Reason)})
		}
	}
	return w.takeDifferences(g, a, g.crashedPrimary(*v))
}

// takeDifferences enters what a slice has found. crashed names the primary if its crash recovery may be the cause.
func (w *worker) takeDifferences(g group, a api.CompareAnswer, crashed string) (news bool) {
	v := &w.record
	for _, reported := range a.Differences {
		d := withClones(judge(reported, g.Primary(), v.Copies), v.Copies, v.Run)
		d.Found, d.Crashed = w.env.Now().UnixNano(), crashed
		if addDifference(v, d) {
			w.env.Log.Warn("the servers' data differs", "group", g.Name, "kind", d.Kind, "object", d.Table, "drifted", d.Drifted)
			news = true
			if onlyOnPrimary(d, g.Primary()) {
				v.Unlogged = d.Found
			}
		}
	}
	return news
}

// onlyOnPrimary reports whether every replica of a difference lacks rows of the primary.
func onlyOnPrimary(d fsm.Difference, primary string) bool {
	return !slices.ContainsFunc(servers(d), func(address string) bool { return address != primary && !eligibility.Lacks(d, primary, address) })
}

// checkAnswer refuses an answer that the record cannot hold, or that would bar a server which was not compared.
func checkAnswer(request api.CompareRequest, a api.CompareAnswer) error {
	if len(a.Cursor) > api.MaxCompareCursor || len(a.Nontransactional) > fsm.MaxVerifyItems ||
		slices.ContainsFunc(a.Nontransactional, func(name string) bool { return len(name) > maxText }) {
		return errors.New("its agent's answer is too large")
	}
	compared := union(request.Replicas, []string{request.Primary})
	for _, d := range a.Differences {
		named := slices.Concat(d.Sides...) // without a server that lacks the table
		if len(d.Sides) < 2 || slices.ContainsFunc(d.Sides, func(side []string) bool { return len(side) == 0 }) ||
			!slices.Contains(named, request.Primary) || len(union(named, nil)) < len(named) || len(union(named, compared)) > len(compared) {
			return fmt.Errorf("its agent reports a difference in %s that does not divide the compared servers", short(d.Table))
		}
	}
	return nil
}

func noReplica(skipped []fsm.Omission) string {
	if len(skipped) == 0 {
		return "there is no replica to compare with"
	}
	return "no replica can be compared: " + omissions(skipped)
}

func omissions(list []fsm.Omission) string {
	var texts []string
	for _, o := range list {
		texts = append(texts, o.Name+" ("+o.Reason+")")
	}
	return some(texts)
}

// some joins the first texts of a list, and counts the others.
func some(texts []string) string {
	const shown = 5
	if len(texts) > shown {
		return fmt.Sprintf("%s and %d more", strings.Join(texts[:shown], ", "), len(texts)-shown)
	}
	return strings.Join(texts, ", ")
}
