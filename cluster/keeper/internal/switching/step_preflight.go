package switching

import (
	"cmp"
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
	d.awaitConnections(ctx, s)
	examine := d.examinePlanned
	if failover(s) {
		examine = d.examineFailover
	} else if s.ChangesRole() {
		examine = d.examineRole
	}
	checks := examine(ctx, s)
	if !slices.ContainsFunc(checks, func(c fsm.Check) bool { return !c.OK }) {
		checks = append(checks, d.survey.checkNamed(s)...)
	}
	return d.verdict(checks)
}

// refusalCodes gives some rules an error code of their own. The others fail with PreflightFailed.
var refusalCodes = map[string]api.Code{
	ruleProxies:   api.ClusterStatus,
	ruleLoad:      api.LoadHigh,
	ruleLoadFetch: api.LoadFetchFailed,
	ruleBinlog:    api.BinlogInconsistent,
	ruleGone:      api.PrimaryAlive,
	ruleReplicas:  api.MayLoseWrites,
	ruleReceived:  api.MayLoseWrites,
	ruleConfirmed: api.MayLoseWrites,
	ruleDegraded:  api.MayLoseWrites,
	ruleStranger:  api.MayLoseWrites,
	ruleRows:      api.MayLoseWrites,
	ruleShutdown:  api.MayLoseWrites,
	ruleCatchUp:   api.MayLoseWrites,
	ruleSecond:    api.MayLoseWrites,
	ruleKnowSites: api.UpgradeFirst,
	ruleMember:    api.NotRecorded,
}

// verdict turns checks into the preflight's outcome.
func (d *driver) verdict(checks []fsm.Check) outcome {
	out := next(fsm.StateVoting, fmt.Sprintf("%d rules passed", len(checks)))
	failed := slices.DeleteFunc(slices.Clone(checks), func(c fsm.Check) bool { return c.OK })
	if err := d.aborted(); err != nil {
		out = undo(fsm.StateRolledBack, err)
	} else if len(failed) > 0 {
		first := failed[0]
		out = undo(fsm.StateRolledBack, api.Errorf(cmp.Or(refusalCodes[first.Rule], api.PreflightFailed),
			"%d of %d preflight rules failed, first %q: %s", len(failed), len(checks), first.Rule, detailOf(first)))
	}
	out.Checks = checks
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
