package switching

import (
	"context"
	"fmt"
	"slices"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// preflight runs all checks before the switch touches anything. It records each check's input and verdict.
func (d *driver) preflight(ctx context.Context, s *fsm.Switch) outcome {
	ctx, cancel := context.WithTimeout(ctx, 2*d.Times.CallTimeout)
	defer cancel()
	if failover(s) {
		return d.preflighted(d.examineFailover(ctx, s))
	}
	d.gather(ctx, s)
	checks := []fsm.Check{d.checkProxies(s), d.checkInFlight(s), checkDistinct(d.Env.Store.State(), s)}
	from, to := source(s), candidate(s)
	checks = append(checks, identityCheck("primary identity", from, d.Env.Store.State()), identityCheck("candidate identity", to, d.Env.Store.State()), d.checkMember(s),
		d.checkReached(ctx, s), d.checkFollowed(s))
	servers, err := d.examineServers(ctx, s, from)
	if checks = append(checks, servers...); err != nil {
		checks = append(checks, fsm.Check{Rule: "both agents answer", Input: err.Error(), Detail: "agents must be up and reach their servers"})
	} else {
		checks = append(checks, d.checkLoad(ctx, s), d.checkBinlog(ctx, s))
	}
	return d.preflighted(checks)
}

// preflighted turns checks into the preflight's outcome.
func (d *driver) preflighted(checks []fsm.Check) outcome {
	out := next(fsm.StateVoting, "")
	if err := d.aborted(); err != nil {
		out = undo(fsm.StateRolledBack, err)
	} else if i := slices.IndexFunc(checks, func(c fsm.Check) bool { return !c.OK }); i >= 0 {
		failed := 0
		for _, c := range checks {
			if !c.OK {
				failed++
			}
		}
		code := api.PreflightFailed
		switch checks[i].Rule {
		case ruleProxies:
			code = api.ClusterStatus
		case ruleLoad:
			code = api.LoadHigh
		case ruleLoadFetch:
			code = api.LoadFetchFailed
		case ruleBinlog:
			code = api.BinlogInconsistent
		case ruleGone:
			code = api.PrimaryAlive
		case ruleReplicas, ruleReceived, ruleDegraded, ruleStranger:
			code = api.MayLoseWrites
		case ruleMember:
			code = api.NotRecorded
		}
		out = undo(fsm.StateRolledBack, api.Errorf(code, "%d of %d preflight rules failed, first %q: %s", failed, len(checks), checks[i].Rule, detailOf(checks[i])))
	}
	out.Checks = checks
	if out.Note == "" {
		out.Note = fmt.Sprintf("%d rules passed", len(checks))
	}
	return out
}

func detailOf(c fsm.Check) string {
	if c.Detail == "" {
		return c.Input
	}
	return c.Detail + " (" + c.Input + ")"
}

const (
	ruleProxies = "every proxy is up"
	ruleLoad    = "candidate load"
	ruleBinlog  = "candidate binlog delay"

	ruleLoadFetch = "candidate load is known"
)

// checkLoad compares the candidate's one-minute load with safe_load.
func (d *driver) checkLoad(ctx context.Context, s *fsm.Switch) fsm.Check {
	if !s.Settings.NeedLoadCheck {
		return fsm.Check{Rule: ruleLoad, OK: true, Input: "skipped: need_load_check is false"}
	}
	var load api.Load
	if err := d.Connections.OrderAgent(ctx, s.ToAddress, api.LoadFetch, nil, api.LoadFetchRequest{}, &load); err != nil {
		return fsm.Check{Rule: ruleLoadFetch, Input: err.Error(), Detail: "the load could not be fetched"}
	}
	safe := float64(s.Settings.SafeLoad) / 1000
	return fsm.Check{Rule: ruleLoad, OK: load.Load1 <= safe, Input: fmt.Sprintf("load1 %.2f of %d cores, safe_load %.2f", load.Load1, load.Cores, safe)}
}
