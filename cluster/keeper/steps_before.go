package keeper

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/fleet"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
)

// preflight runs all checks before the switch touches anything. It records each check's input and verdict.
func (d *driver) preflight(ctx context.Context, s *fsm.Switch) outcome {
	ctx, cancel := context.WithTimeout(ctx, 2*d.cfg.CallTimeout)
	defer cancel()
	if failover(s) {
		return d.preflighted(d.examineFailover(ctx, s))
	}
	d.gather(ctx, s)
	checks := []fsm.Check{d.checkProxies(s), d.checkInFlight(s), checkDistinct(d.cfg.Store.State(), s)}
	from, candidate := d.source(s), d.candidate(s)
	checks = append(checks, identityCheck("primary identity", from, d.cfg.Store.State()), identityCheck("candidate identity", candidate, d.cfg.Store.State()), d.checkMember(s),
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

// gather briefly waits for both agents and all running proxies, which reconnect one by one after an election.
func (d *driver) gather(ctx context.Context, s *fsm.Switch) {
	ctx, cancel := context.WithTimeout(ctx, d.waits.grace)
	defer cancel()
	for !d.gathered(s) && ctx.Err() == nil {
		wait.Sleep(ctx, orderPauseMin)
	}
}

func (d *driver) gathered(s *fsm.Switch) bool {
	for _, address := range []string{s.FromAddress, s.ToAddress} {
		if !d.conns.HasAgent(address) {
			return false
		}
	}
	for _, p := range d.cfg.Store.State().Proxies(s.Cluster) {
		if p.Status == fsm.StatusUp && !d.conns.HasProxy(p) {
			return false
		}
	}
	return true
}

// checkProxies requires every proxy to be up and connected, so that each gets StopWriting.
func (d *driver) checkProxies(s *fsm.Switch) fsm.Check {
	check := fsm.Check{Rule: ruleProxies, OK: true}
	count := 0
	var missing []string
	for _, p := range d.roster.Active(d.cfg.Store.State(), s.Cluster) {
		count++
		if ok := d.conns.HasProxy(p); p.Status != fsm.StatusUp || !ok {
			check.OK = false
			missing = append(missing, fmt.Sprintf("%s is %s (connected: %v)", p.ID, p.Status, ok))
		}
	}
	check.Detail = strings.Join(missing, "; ")
	check.Input = fmt.Sprintf("%d proxies in cluster %s", count, s.Cluster)
	if count == 0 {
		check.OK, check.Detail = false, "no proxy is registered: there is nobody to switch"
	}
	return check
}

// identityCheck verifies that the server at an address has not changed since the request (R24).
func identityCheck(rule string, want api.Datasource, state *fsm.State) fsm.Check {
	is := fleet.Datasource(state, want.Address)
	return fsm.Check{
		Rule: rule, OK: want.ServerID != "" && is.ServerID == want.ServerID,
		Input: fmt.Sprintf("%s: requested for %q, is %q", want.Address, want.ServerID, is.ServerID),
	}
}

// examineServers runs both agents' checks. The candidate goes first, because a replica read after its primary could seem errant.
func (d *driver) examineServers(ctx context.Context, s *fsm.Switch, primary api.Datasource) ([]fsm.Check, error) {
	var state api.AgentState
	if err := d.conns.OrderAgent(ctx, s.FromAddress, api.StateFetch, nil, api.StateFetchRequest{}, &state); err != nil {
		return nil, fmt.Errorf("primary %s: %w", s.FromAddress, err)
	}
	body := api.PreflightDatasourceRequest{
		HostGroup: s.Group, Role: api.BinlogSlave, Primary: primary, PrimaryVersion: state.Version,
		MaxLagMS: time.Duration(s.Settings.BinlogWait).Milliseconds(), Peers: d.identities(s),
	}
	candidate, err := d.examine(ctx, s.ToAddress, body)
	if err != nil {
		return nil, fmt.Errorf("candidate %s: %w", s.ToAddress, err)
	}
	checks := named("candidate", candidate.Checks)
	body.Role = api.BinlogMaster
	if candidate.State.Binlog != nil {
		// A fresh clone has an empty binary log, so its replication position counts.
		body.CandidateState = cmp.Or(candidate.State.Binlog.GTIDBinlogState, candidate.State.Binlog.GTIDSlavePos)
	}
	examined, err := d.examine(ctx, s.FromAddress, body)
	if err != nil {
		return checks, fmt.Errorf("primary %s: %w", s.FromAddress, err)
	}
	checks = append(checks, named("primary", examined.Checks)...)
	return append(checks, d.checkFit(s, examined.Clients, candidate.Clients)...), nil
}

func (d *driver) examine(ctx context.Context, address string, body api.PreflightDatasourceRequest) (answer api.PreflightAnswer, err error) {
	err = d.conns.OrderAgent(ctx, address, api.PreflightDatasource, d.meta(), body, &answer)
	return answer, err
}

// identities maps the group's addresses to the reported server ids.
func (d *driver) identities(s *fsm.Switch) map[string]string {
	known := map[string]string{}
	state := d.cfg.Store.State()
	for _, address := range s.Members {
		if id := fleet.Datasource(state, address).ServerID; id != "" {
			known[address] = id
		}
	}
	return known
}

// named prefixes each rule with the server's role.
func named(role string, rules []api.Check) []fsm.Check {
	checks := make([]fsm.Check, 0, len(rules))
	for _, c := range rules {
		c.Rule = role + " " + c.Rule
		checks = append(checks, fsm.Check(c))
	}
	return checks
}

// checkLoad compares the candidate's one-minute load with safe_load.
func (d *driver) checkLoad(ctx context.Context, s *fsm.Switch) fsm.Check {
	if !s.Settings.NeedLoadCheck {
		return fsm.Check{Rule: ruleLoad, OK: true, Input: "skipped: need_load_check is false"}
	}
	var load api.Load
	if err := d.conns.OrderAgent(ctx, s.ToAddress, api.LoadFetch, nil, api.LoadFetchRequest{}, &load); err != nil {
		return fsm.Check{Rule: ruleLoadFetch, Input: err.Error(), Detail: "the load could not be fetched"}
	}
	safe := float64(s.Settings.SafeLoad) / 1000
	return fsm.Check{Rule: ruleLoad, OK: load.Load1 <= safe, Input: fmt.Sprintf("load1 %.2f of %d cores, safe_load %.2f", load.Load1, load.Cores, safe)}
}

// checkBinlog compares the primary's binary log position with the candidate's executed position. Another file, or a gap
// above safe_binlog_delay, fails the check. catchingUp waits for a smaller gap to close.
func (d *driver) checkBinlog(ctx context.Context, s *fsm.Switch) fsm.Check {
	if !s.Settings.NeedBinlogCheck {
		return fsm.Check{Rule: ruleBinlog, OK: true, Input: "skipped: need_binlog_check is false"}
	}
	var executed, written api.Binlog
	err := d.conns.OrderAgent(ctx, s.ToAddress, api.BinlogFetch, nil, api.BinlogFetchRequest{Role: api.BinlogSlave}, &executed)
	if err == nil {
		err = d.conns.OrderAgent(ctx, s.FromAddress, api.BinlogFetch, nil, api.BinlogFetchRequest{Role: api.BinlogMaster}, &written)
	}
	if err != nil {
		return fsm.Check{Rule: ruleBinlog, Input: err.Error(), Detail: "a position could not be fetched"}
	}
	check := fsm.Check{Rule: ruleBinlog, Input: fmt.Sprintf("primary at %s:%d, candidate executed to %s:%d, safe_binlog_delay %d bytes", written.File, written.Position, executed.File, executed.Position, s.Settings.SafeBinlogDelay)}
	switch {
	case executed.File != written.File:
		check.Detail = "the candidate is in another binlog file: wait until it has caught up"
	case int64(written.Position-executed.Position) > s.Settings.SafeBinlogDelay && written.Position > executed.Position:
		check.Detail = "the candidate is too far behind"
	default:
		check.OK = true
	}
	return check
}
