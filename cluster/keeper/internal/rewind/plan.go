package rewind

import (
	"cmp"
	"context"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/propose"
	"github.com/zerokeeper/zero/cluster/keeper/internal/stops"
	"github.com/zerokeeper/zero/cluster/keeper/tasks"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
)

const (
	// inspectLimit bounds one request for a plan. Only an older agent or zeroctl needs the whole plan to fit into it.
	inspectLimit = 10 * time.Minute
	// maxText bounds each text of a request that is recorded, in bytes.
	maxText = 1024
)

var reference = regexp.MustCompile(`^\$\{(file:/[^{}]+|env:\w+)\}$`)

func refused(format string, args ...any) error { return api.Errorf(api.TaskRefused, format, args...) }

// check refuses a malformed request. It never quotes KeyRef, which may be a key by mistake.
func check(request api.RewindStartRequest) error {
	t := request.Target
	switch given := slices.DeleteFunc([]string{t.ToTime, t.ToGTID, t.BeforeGTID}, func(s string) bool { return s == "" }); {
	case len(given) != 1:
		return api.Errorf(api.BadRequest, "an in-place PITR needs one target: a time, a position, or the transaction to stop before")
	case max(len(given[0]), len(t.Backup), len(t.AsOf), len(request.KeyRef), len(request.PlanID)) > maxText:
		return api.Errorf(api.BadRequest, "a text of the request has more than %d bytes", maxText)
	case request.KeyRef != "" && !reference.MatchString(request.KeyRef):
		return api.Errorf(api.BadRequest, "the key must be a reference, ${file:/path} or ${env:NAME}, on the restored server's host")
	}
	return nil
}

// admit returns the server to restore, or the reason why the rewind cannot start.
func (d *Driver) admit(ctx context.Context, state *fsm.State, g *fsm.HostGroup, request api.RewindStartRequest) (string, error) {
	if err := check(request); err != nil {
		return "", err
	}
	address, target := cmp.Or(request.Address, g.Primary()), storedTarget(request.Target)
	if why := g.RoleBarsRewind(target); why != "" {
		return "", refused("%s", why)
	}
	return address, d.canStart(ctx, state, g, address, target)
}

// canStart says why a server's data cannot be replaced now.
func (d *Driver) canStart(ctx context.Context, state *fsm.State, g *fsm.HostGroup, address string, target fsm.RewindTarget) error {
	primary := g.Primary()
	beat := d.Presence.Agent(address)
	switch {
	case !propose.Supported(d.Env, &fsm.StartRewind{Target: target}):
		return api.Errorf(api.UpgradeFirst, "a keeper is too old for a %s: upgrade all keepers first", target.Noun())
	case !slices.Contains(g.Datasources, address):
		return api.Errorf(api.KeyMissing, "host group %s has no server %q, only %s", g.Name, address, strings.Join(g.Datasources, ", "))
	case g.Rewind.Undecided():
		return api.Errorf(api.TaskInProgress, "%s %s of host group %s is %s: wait for it, or abort it", g.Rewind.Target.Noun(), g.Rewind.ID, g.Name, g.Rewind.State)
	case beat.Fresh() && running(beat.AgentHeartbeatRequest, api.TaskRewind):
		return api.Errorf(api.TaskInProgress, "the agent of %s is still ending an earlier %s: try again afterwards", address, g.Rewind.Target.Noun())
	case address != primary && !(g.Alone() && g.History.Abandons(address)):
		return refused("%s is not the primary: switch or fail over to it first", address)
	case address != primary && g.Settings.Failsafe && (!g.Rewind.Closed || g.Rewind.State == fsm.RewindReopening): // R18
		return refused("failsafe may keep %s writable: make sure that its server is off, and set `failsafe: false` meanwhile", primary)
	}
	if err := d.obstacle(state, g, address, target); err != nil {
		return err
	}
	return d.inspectRebuilds(ctx, state, g, address, 0, false).closed
}

func running(beat api.AgentHeartbeatRequest, kind string) bool {
	return slices.ContainsFunc(beat.Tasks.Reports, func(t api.TaskReport) bool { return t.Kind == kind && t.State == api.TaskRunning })
}

// obstacle says why writes must not stop for a rewind of that server now.
func (d *Driver) obstacle(state *fsm.State, g *fsm.HostGroup, address string, target fsm.RewindTarget) error {
	if err := stops.Describe(d.Env.Agents, state, g).Obstacle(stops.Rewind, address); err != nil {
		return err
	}
	switch primary := g.Primary(); {
	case !d.Presence.Agent(address).Answers():
		return refused("%s or its agent does not answer: repair it, or fail over first", address)
	case address != primary && !g.Rewind.Closed && d.Presence.Agent(primary).Answers(): // only a rewind of the primary archives its last writes
		return refused("the primary %s serves: restore it in place instead of %s", primary, address)
	}
	if err := cmp.Or(d.agentsReady(g, address, target), d.proxiesReady(state, g)); err != nil {
		return err
	}
	others := tasks.RewindPlan(d.Env, state, g, address)
	if err := staysClosed(state, g, address, others); err != nil {
		return err
	}
	if beat := d.Presence.Agent(address); len(others) > 0 && (!beat.Tasks.CanDonate || beat.Listen == "") {
		return refused("the agent of %s cannot donate the clones that rebuild the other servers: see docs/by-hand/operate.md#features-without-setup", address)
	}
	return nil
}

func unable(servers []api.RewindServer) string {
	var list []string
	for _, s := range servers {
		list = append(list, cmp.Or(s.Waits, s.Address+" stays outside the record"))
	}
	return strings.Join(list, "; ")
}

// agentsReady checks that the group's agents can take part in a rewind. It ignores a silent replica, because the record keeps that
// server out when it returns (R31).
func (d *Driver) agentsReady(g *fsm.HostGroup, restored string, target fsm.RewindTarget) error {
	for _, address := range g.Datasources {
		switch beat := d.Presence.Agent(address); {
		case !beat.Heard && !beat.Silent:
			return api.Errorf(api.Busy, "this leader has no heartbeat of %s yet", address)
		case beat.Heard && !beat.KnowsRewind:
			return api.Errorf(api.UpgradeFirst, "the agent of %s (version %s) is too old for an in-place PITR: upgrade it", address, beat.Version)
		case address != restored:
		case target.IsCopy() && !beat.Tasks.CanClone:
			return refused("the agent of %s needs the set-up for clones: see docs/by-hand/operate.md#features-without-setup", address)
		case !target.IsCopy() && !beat.Tasks.CanRewind:
			return refused("the agent of %s needs a backup storage, and the set-up for clones: see docs/by-hand/operate.md#features-without-setup", address)
		}
	}
	return nil
}

// proxiesReady refuses a proxy that would release the old history's held writes into the new one.
func (d *Driver) proxiesReady(state *fsm.State, g *fsm.HostGroup) error {
	for _, p := range d.Voters.Active(state, g.Cluster) {
		switch beat := d.Presence.Proxy(p); {
		case !beat.Heard && !beat.Silent:
			return api.Errorf(api.Busy, "this leader has no heartbeat of proxy %s yet", p.ID)
		case beat.Heard && !beat.KnowsRewind:
			return api.Errorf(api.UpgradeFirst, "proxy %s (version %s) is too old for an in-place PITR: upgrade it", p.ID, p.Version)
		}
	}
	return nil
}

// plan shows what a rewind would do, and changes nothing.
func (d *Driver) plan(ctx context.Context, c *rpc.Request[api.RewindStartRequest]) (answer api.RewindPlanAnswer, err error) {
	state, g, err := d.current(ctx, c.Body.HostGroup)
	if err != nil {
		return answer, err
	}
	address, err := d.admit(ctx, state, g, c.Body)
	if err != nil {
		return answer, err
	}
	ctx, cancel := context.WithTimeout(ctx, inspectLimit)
	defer cancel()
	order := api.RewindRestoreRequest{HostGroup: g.Name, Target: c.Body.Target, KeyRef: c.Body.KeyRef, PlanID: c.Body.PlanID}
	if err := d.Connections.OrderAgent(ctx, address, api.RewindInspect, nil, order, &answer.RewindPreview); err != nil {
		_, why := api.CodeOf(err) // a client would take codes such as NotLeader for this keeper's own
		return answer, refused("the agent of %s cannot restore that target: %s", address, why)
	}
	if answer.Pending != "" {
		return answer, nil
	}
	if g.Site.Paired() {
		answer.Warnings = append(answer.Warnings,
			"the standby site cannot follow an in-place PITR, and protects nothing until it has a new copy: afterwards run `zeroctl site follow "+g.Name+"` there")
	}
	closed, basis := closedFor(state.Tasks(g), answer.Bytes, needsReplica(g))
	answer.ClosedMS, answer.ClosedBasis = closed.Milliseconds(), basis
	answer.HostGroup, answer.Address, answer.Now = g.Name, address, d.position(ctx, g.Primary())
	found := d.inspectRebuilds(ctx, state, g, address, answer.Bytes, true)
	answer.Waits, answer.Replicas = needsReplica(g), found.servers
	return answer, found.closed
}

// position asks a server for its GTID position. Only for a server that does not answer, it takes that of the last heartbeat.
func (d *Driver) position(ctx context.Context, address string) string {
	ctx, cancel := context.WithTimeout(ctx, d.Times.CallTimeout)
	defer cancel()
	var log api.Binlog
	if err := d.Connections.OrderAgent(ctx, address, api.BinlogFetch, nil, api.BinlogFetchRequest{Role: api.BinlogMaster}, &log); err != nil {
		return d.Presence.Agent(address).Position
	}
	return log.GTIDBinlogPos
}
