package switching

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/fleet"
	"github.com/zerokeeper/zero/cluster/keeper/internal/position"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// examinePlanned is a planned switch's preflight.
func (d *driver) examinePlanned(ctx context.Context, s *fsm.Switch) []fsm.Check {
	state := d.Env.Store.State()
	checks := []fsm.Check{
		d.checkProxies(s),
		d.checkInFlight(s),
		checkDistinct(state, s),
		identityCheck("primary identity", source(s), state),
		identityCheck("candidate identity", candidate(s), state),
		d.checkMember(s),
		d.checkCandidateReached(ctx, s),
		d.checkFollowed(s),
	}
	if g := state.Group(s.Group); g != nil {
		checks = append(d.survey.checkFlavors(g, s), checks...) // a foreign server explains other failures
	}
	servers, err := d.examineServers(ctx, s, source(s))
	checks = append(checks, servers...)
	if err != nil {
		return append(checks, fsm.Check{Rule: "both agents answer", Input: err.Error(), Detail: "agents must be up and reach their servers"})
	}
	return append(checks, d.checkLoad(ctx, s), d.checkBinlog(ctx, s))
}

// checkProxies requires every proxy to be up and connected, so that each gets StopWriting.
func (d *driver) checkProxies(s *fsm.Switch) fsm.Check {
	check := fsm.Check{Rule: ruleProxies, OK: true}
	count := 0
	var missing []string
	state := d.Env.Store.State()
	for _, p := range d.Voters.Named(state, s.Cluster) { // the switch stops or outwaits the other processes of a reload
		count++
		if ok := d.Connections.HasProxy(p); (p.Status != fsm.StatusUp || !ok) && !d.Voters.Passing(state, p) {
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

// longFlight is the age at which a transaction blocks a planned switch, unless the drain timeout is longer. The primary's
// agent uses the same limit.
const longFlight = 5 * time.Second

// checkInFlight finds long transactions and locks at the proxies, also read-only ones. A drain would hold writes and wait for them in vain.
func (d *driver) checkInFlight(s *fsm.Switch) fsm.Check {
	least := max(longFlight, time.Duration(s.Settings.DrainTimeout))
	check := fsm.Check{Rule: "no transaction is open for long", OK: true, Input: "none for " + least.String()}
	var long []string
	var locks bool
	for _, p := range d.Env.Store.State().Proxies(s.Cluster) {
		beat := d.Presence.Proxy(p)
		if !beat.Fresh() {
			continue // checkProxies reports this proxy
		}
		for _, f := range beat.InFlight[s.Group] {
			if open := time.Duration(f.ForMS) * time.Millisecond; open >= least && !(f.Lock && d.closesLockHolders()) {
				long, locks = append(long, describeFlight(f, p)), locks || f.Lock
			}
		}
	}
	if len(long) > 0 {
		check.OK, check.Input = false, strings.Join(long[:min(len(long), 5)], "; ")
		check.Detail = "a switch would hold all writes and wait for these in vain: let them end, or KILL the connection at its proxy"
	}
	if locks {
		check.Detail += "; --close-lock-holders closes the holders of locks"
	}
	if check.OK && d.closesLockHolders() {
		check.Detail = "holders of GET_LOCK that outlast the drain are closed, as " + s.RequestedBy + " chose"
	}
	return check
}

// examineServers runs both agents' checks. The candidate goes first, because a replica read after its primary could seem errant.
func (d *driver) examineServers(ctx context.Context, s *fsm.Switch, primary api.Datasource) ([]fsm.Check, error) {
	var state api.AgentState
	if err := d.Connections.OrderAgent(ctx, s.FromAddress, api.StateFetch, nil, api.StateFetchRequest{}, &state); err != nil {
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
	checks := named("candidate", d.survey.excuseNeighbour(s, candidate.Checks))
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
	if g := d.Env.Store.State().Group(s.Group); g != nil && g.IsMySQL() {
		checks = append(checks, d.examineMySQLPlanned(ctx, g, s, examined.State, candidate.State)...)
	} else if g != nil && position.OlderSeries(state.Version, candidate.State.Version) {
		checks = append(checks, d.checkVersions(g, s, candidate.State.Version))
	}
	return append(checks, d.checkFit(s, examined.Clients, candidate.Clients)...), nil
}

func (d *driver) examine(ctx context.Context, address string, body api.PreflightDatasourceRequest) (answer api.PreflightAnswer, err error) {
	err = d.Connections.OrderAgent(ctx, address, api.PreflightDatasource, d.meta(), body, &answer)
	return answer, err
}

// identities maps the group's addresses to the reported server ids.
func (d *driver) identities(s *fsm.Switch) map[string]string {
	known := map[string]string{}
	state := d.Env.Store.State()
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

// checkBinlog compares the primary's binary log position with the candidate's executed position. Another file, or a gap
// above safe_binlog_delay, fails the check. catchingUp waits for a smaller gap to close.
func (d *driver) checkBinlog(ctx context.Context, s *fsm.Switch) fsm.Check {
	if !s.Settings.NeedBinlogCheck {
		return fsm.Check{Rule: ruleBinlog, OK: true, Input: "skipped: need_binlog_check is false"}
	}
	var executed, written api.Binlog
	err := d.Connections.OrderAgent(ctx, s.ToAddress, api.BinlogFetch, nil, api.BinlogFetchRequest{Role: api.BinlogSlave}, &executed)
	if err == nil {
		err = d.Connections.OrderAgent(ctx, s.FromAddress, api.BinlogFetch, nil, api.BinlogFetchRequest{Role: api.BinlogMaster}, &written)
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
