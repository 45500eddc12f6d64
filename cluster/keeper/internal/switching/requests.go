package switching

import (
	"cmp"
	"context"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/wire"
)

// ClusterDatasourcesSwitch requests a switch and answers when the switch ends. With "wait": false it answers on
// acceptance. The metadata carries the switch id.
func (sw *Switches) ClusterDatasourcesSwitch(ctx context.Context, c *rpc.Request[api.ClusterDatasourcesSwitchRequest]) (rpc.None, error) {
	byOperator := c.Caller.Role == api.RoleOperator
	if g := sw.Env.Store.State().Group(c.Body.HostGroup); !byOperator && g != nil && g.Cluster != c.Caller.Hello.Cluster {
		return rpc.None{}, api.Errorf(api.Forbidden, "host group %s belongs to cluster %s, the proxy %s to %s", g.Name, g.Cluster, c.Caller.ID, c.Caller.Hello.Cluster)
	}
	kind := c.Body.Kind
	if kind == "" {
		kind = sw.usualKind(c.Body.HostGroup, byOperator)
	}
	request := &fsm.RequestSwitch{
		Group: c.Body.HostGroup, From: c.Body.FromIndex, To: c.Body.ToIndex, Kind: kind,
		Reason: c.Body.Reason, RequestedBy: c.Caller.Role + " " + c.Caller.ID, ByOperator: byOperator,
	}
	request.CleanStop = kind == fsm.KindFailover && !byOperator && sw.Survey.stopsCleanly(sw.Env.Store.State().Group(request.Group))
	if err := sw.refuted(request); err != nil {
		return rpc.None{}, err
	}
	id, err := sw.requestSwitch(ctx, c.Raw, request)
	if err != nil {
		return rpc.None{}, err
	}
	c.AnswerMeta = c.AnswerMeta.With(api.MetaSwitchID, id)
	if c.Body.Wait != nil && !*c.Body.Wait {
		return rpc.None{}, nil
	}
	s, err := sw.awaitSwitch(ctx, id)
	if err != nil {
		return rpc.None{}, err
	}
	if s.State != fsm.StateDone {
		return rpc.None{}, api.Errorf(api.Code(s.Code), "switch %s was rolled back: %s", id, s.Error)
	}
	return rpc.None{}, nil
}

// usualKind is the kind for a request that names none. Such a proxy asks because its probes failed. With auto_failover
// that means a failover, unless the primary's agent reports a live server.
func (sw *Switches) usualKind(group string, byOperator bool) string {
	state := sw.Env.Store.State()
	g := state.Group(group)
	if byOperator || g == nil || g.Removed || !g.Settings.AutoFailover {
		return fsm.KindPlanned
	}
	if e := sw.Survey.evidenceOf(state, g); e.dead == 0 && e.silent <= e.lease && !e.hangs() {
		return fsm.KindPlanned
	}
	return fsm.KindFailover
}

// refuted refuses a proxy's failover request, without a record, if the primary is not gone or is awaited. Proxies repeat
// the request while a server hangs. Each record would spend a generation, displace older records and trigger every hook.
func (sw *Switches) refuted(request *fsm.RequestSwitch) error {
	state := sw.Env.Store.State()
	g := state.Group(request.Group)
	automaticFailover := request.Kind == fsm.KindFailover && !request.ByOperator
	idleGroup := g != nil && !g.Removed && g.OpenSwitch == ""
	if !automaticFailover || !idleGroup || sw.Env.Leads() != nil {
		return nil // requestSwitch decides
	}
	gone, why := sw.Survey.evidenceOf(state, g).gone()
	if gone {
		return sw.Survey.AwaitsPrimary(g) // R36
	}
	asked := *request
	if err := sw.Survey.fillCandidate(state, &asked); err != nil {
		return nil
	}
	if _, refusal := state.Preview(&asked, sw.Env.Now().UnixNano()); refusal != nil {
		return nil // requestSwitch reports this more lasting reason
	}
	err := api.Errorf(api.PrimaryAlive, "%s is not gone: %s", g.Primary(), why)
	sw.memory.refusals.note(state, sw.Env.Now(), request, err)
	return err
}

// requestSwitch opens a switch and starts to drive it.
func (sw *Switches) requestSwitch(ctx context.Context, req *wire.Request, request *fsm.RequestSwitch) (string, error) {
	id, err := sw.openSwitch(ctx, req, request)
	if err == nil {
		sw.startDriver(id)
	}
	return id, err
}

func (sw *Switches) openSwitch(ctx context.Context, req *wire.Request, request *fsm.RequestSwitch) (string, error) {
	if err := sw.Env.Leads(); err != nil {
		return "", err
	}
	if request.Reason == "" {
		return "", api.Errorf(api.BadRequest, "a switch needs a reason: it is what the others will read")
	}
	sw.lookBefore(ctx, request)
	if err := sw.Survey.fillCandidate(sw.Env.Store.State(), request); err != nil {
		sw.memory.refusals.note(sw.Env.Store.State(), sw.Env.Now(), request, err)
		return "", err
	}
	result, err := sw.Env.Propose(ctx, req, request)
	if err != nil {
		sw.memory.refusals.note(sw.Env.Store.State(), sw.Env.Now(), request, err)
		return "", err
	}
	id := string(result.Data)
	sw.Env.Log.Info("switch requested", "switch", id, "group", request.Group, "from", request.From, "to", request.To, "by", request.RequestedBy,
		"reason", request.Reason)
	return id, nil
}

// lookBefore gives a switch that a person or a proxy plans the newest knowledge of unlogged writes. A mere suspicion refuses nothing.
func (sw *Switches) lookBefore(ctx context.Context, request *fsm.RequestSwitch) (ended bool) {
	return request.Kind != fsm.KindPlanned || sw.LookForUnlogged(ctx, request.Group)
}

// awaitSwitch waits until a switch is over. When ctx ends first the outcome is
// unknown.
func (sw *Switches) awaitSwitch(ctx context.Context, id string) (*fsm.Switch, error) {
	for {
		changed := sw.Env.Store.Changed()
		s := sw.Env.Store.State().Switch(id)
		if s == nil {
			return nil, api.Errorf(api.KeyMissing, "no switch %s", id)
		}
		if !s.IsOpen() {
			return s, nil
		}
		select {
		case <-ctx.Done():
			return nil, api.Errorf(api.OutcomeUnknown, "switch %s is in %s: its outcome is not known yet", id, s.State)
		case <-changed:
		}
	}
}

func (sw *Switches) start(ctx context.Context, c *rpc.Request[api.SwitchStartRequest]) (api.SwitchStarted, error) {
	if err := sw.Env.Leads(); err != nil {
		return api.SwitchStarted{}, err
	}
	id, err := sw.openSwitch(ctx, c.Raw, operatorRequest(sw.Env.Store.State(), c.Caller.ID, c.Body))
	if err != nil {
		return api.SwitchStarted{}, err
	}
	if c.Body.AcceptDifferences { // for a record below choicesLevel
		sw.memory.accepted.Store(id, true)
	}
	if c.Body.CloseLockHolders {
		sw.memory.closing.Store(id, true)
	}
	sw.startDriver(id)
	started := api.SwitchStarted{ID: id}
	if s := sw.Env.Store.State().Switch(id); s != nil {
		started.Generation = s.Generation
	}
	return started, nil
}

func (sw *Switches) abort(ctx context.Context, c *rpc.Request[api.SwitchRef]) (rpc.None, error) {
	if err := sw.Env.Leads(); err != nil {
		return rpc.None{}, err
	}
	_, err := sw.Env.Propose(ctx, c.Raw, &fsm.AbortSwitch{ID: c.Body.ID, Reason: c.Body.Reason})
	if err == nil {
		sw.Env.Log.Info("switch is to be aborted", "switch", c.Body.ID, "by", c.Caller.ID, "reason", c.Body.Reason)
	}
	return rpc.None{}, err
}

// choicesLevel is the feature level from which a switch's record holds the operator's choices. They do not raise the
// level, because an ordinary switchover must not prevent a downgrade of the keepers.
const choicesLevel = 15

// operatorRequest turns a SwitchStartRequest into its command.
func operatorRequest(state *fsm.State, who string, body api.SwitchStartRequest) *fsm.RequestSwitch {
	from := 0
	if body.FromIndex != nil {
		from = *body.FromIndex
	} else if g := state.Group(body.HostGroup); g != nil {
		from = g.Writable
	}
	recorded := state.FeatureLevel() >= choicesLevel
	return &fsm.RequestSwitch{
		Group: body.HostGroup, From: from, To: body.ToIndex, Kind: cmp.Or(body.Kind, fsm.KindPlanned), Policy: body.Policy,
		Reason: body.Reason, RequestedBy: "operator " + who, ByOperator: true,
		AcceptDifferences: recorded && body.AcceptDifferences, CloseLockHolders: recorded && body.CloseLockHolders,
	}
}

// fillCandidate fills in the provisional candidate of a failover that names none, and the stand-ins of one that names an observer.
func (v Survey) fillCandidate(state *fsm.State, request *fsm.RequestSwitch) error {
	if request.Kind != fsm.KindFailover {
		return nil
	}
	if request.To != api.AnyIndex {
		return v.fillStandIns(state, request)
	}
	g := state.Group(request.Group)
	if g == nil || g.Removed {
		return api.Errorf(api.KeyMissing, "no host group %q", request.Group)
	}
	to, err := v.provisional(g, g.TakesJoining(request.ByOperator, request.Policy))
	if err != nil {
		return err
	}
	request.To, request.Any = to, true
	return nil
}
