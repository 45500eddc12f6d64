package switching

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/cluster/keeper/internal/phrase"
	"github.com/zerokeeper/zero/cluster/keeper/internal/position"
	"github.com/zerokeeper/zero/cluster/keeper/internal/replicas"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/gtid"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/wire"
)

const (
	ruleReported  = "proxies report their confirmed commits"
	ruleConfirmed = "no confirmed commit is missing"

	confirmedRemedy = "bring back the server or the files that have them, or fail over with policy " + fsm.PolicyAvailable + ", which records the loss"
)

// orderStop stops a proxy, and passes on the position in its answer. unchecked says why that position may be too low.
func (v Survey) orderStop(ctx context.Context, p *fsm.Proxy, meta wire.Meta, body api.StopWritingProxyDatasourceRequest) (unchecked string, _ error) {
	var report api.Confirmed
	err := v.Connections.OrderProxy(ctx, p, api.StopWritingProxyDatasource, meta, body, &report)
	if err != nil && !errors.Is(err, rpc.ErrEmpty) { // an older proxy's answer is empty
		return "", err
	}
	v.Replicas.NoteConfirmed(p.Cluster, body.HostGroup, report)
	state := v.Env.Store.State()
	if g := state.Group(body.HostGroup); g != nil {
		unchecked = replicas.Unchecked(state, g, report)
	}
	return unchecked, nil
}

// checkReported records the confirmed position, and the proxies whose last commits it may lack. Those delay nothing, so it
// always passes.
func (v Survey) checkReported(s *fsm.Switch, stopped []fsm.Stopped) fsm.Check {
	check := fsm.Check{Rule: ruleReported, OK: true, Input: "none is reported"}
	if confirmed := v.confirmed(s.Group).Position; confirmed != "" {
		check.Input = "confirmed up to " + position.Brief(confirmed)
	}
	var unchecked []string
	for _, p := range stopped {
		if why, ok := phrase.ParseUnchecked(p.Note); ok {
			unchecked = append(unchecked, fmt.Sprintf("%s (%s)", p.Proxy, why))
		} else if p.How != api.ProxyStopped {
			unchecked = append(unchecked, p.Proxy+" (silent)")
		}
	}
	for _, p := range v.Env.Store.State().AllProxies(s.Cluster) { // a switch does not ask a proxy that has long been missing
		if p.Status == fsm.StatusLost && !slices.ContainsFunc(stopped, func(o fsm.Stopped) bool { return o.Proxy == p.ID }) {
			unchecked = append(unchecked, p.ID+" (silent)")
		}
	}
	if len(unchecked) > 0 {
		check.Detail = "unchecked: " + strings.Join(unchecked, ", ")
	}
	return check
}

func (v Survey) confirmed(group string) api.Confirmed {
	if g := v.Env.Store.State().Group(group); g != nil {
		return v.Replicas.Confirmed(g)
	}
	return api.Confirmed{}
}

// confirmedLoss describes the confirmed commits that a server at the given position lacks, or returns "".
func (v Survey) confirmedLoss(group, address string, has gtid.Set) string {
	if lacks := replicas.LacksConfirmed(v.confirmed(group).Position, has); lacks != "" {
		return fmt.Sprintf("%s lacks %s, which clients saw confirmed", address, lacks)
	}
	return ""
}

func errConfirmed(loss string) error {
	return api.Errorf(api.MayLoseWrites, "acknowledged writes are missing: %s; %s", loss, confirmedRemedy)
}

// foreseeConfirmed describes the confirmed commits that no replica has, or returns "". It leaves every doubt to the
// comparison before the commit point. askAgain, which may be nil, reads the recorded replicas' positions afresh.
func (v Survey) foreseeConfirmed(g *fsm.HostGroup, askAgain func() gtid.Set) string {
	confirmed, left := v.Replicas.Confirmed(g).Position, gtid.Set{}
	for i, address := range g.Datasources {
		beat := v.Presence.Agent(address)
		switch received := position.Required(beat.Received); {
		case i == g.Writable && !beat.Dead && !beat.Empty && !beat.Silent && v.Replicas.Shortfall(g) == "":
			return "" // the primary may still supply them
		case i == g.Writable:
		case received.Err() == nil && !g.History.Abandons(address):
			left = left.Union(received)
		case g.Replica(address) != "":
			return "" // it reports its position when it stops receiving
		}
	}
	if askAgain != nil && replicas.LacksConfirmed(confirmed, left) != "" {
		left = left.Union(askAgain())
	}
	if lacks := replicas.LacksConfirmed(confirmed, left); lacks != "" && left.Err() == nil {
		return sentences("no replica has "+lacks+", which clients saw confirmed", v.Replicas.StrangerRisk(g.Name, left.String()), v.Replicas.ShutdownRisk(g, left))
	}
	return ""
}

// replicasSettled reports whether no recorded replica has received anything for a lease, so that their heartbeats are not behind
// the proxies'.
func (v Survey) replicasSettled(g *fsm.HostGroup) bool {
	return !slices.ContainsFunc(g.ReplicaSet(), func(address string) bool {
		beat := v.Presence.Agent(address)
		return beat.Receiving || beat.Unmoved < v.Times.Lease
	})
}

// checkConfirmed refuses a hopeless failover before it stops the replicas and starts the cooldown. Otherwise it adds no check.
func (v Survey) checkConfirmed(ctx context.Context, g *fsm.HostGroup, s *fsm.Switch) []fsm.Check {
	if s.Policy == fsm.PolicyAvailable {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, v.Times.HeartbeatInterval)
	defer cancel()
	loss := v.foreseeConfirmed(g, func() (all gtid.Set) {
		for _, address := range v.recorded(s) {
			var state api.AgentState
			if err := v.Connections.OrderAgent(ctx, address, api.StateFetch, nil, api.StateFetchRequest{}, &state); err != nil {
				return gtid.Unknown(err)
			}
			all = all.Union(position.Required(receivedOf(state)))
		}
		return all
	})
	if loss == "" {
		return nil
	}
	return []fsm.Check{{Rule: ruleConfirmed, Input: loss, Detail: confirmedRemedy}}
}

// storeConfirmed puts the confirmed position into the entries that end the step stopping or give a switch up. The next leader
// may have to decide before any proxy has reached it.
func (v Survey) storeConfirmed(s *fsm.Switch, out *outcome) {
	g := v.Env.Store.State().Group(s.Group)
	stores := out.to == fsm.StateFencing || out.to == fsm.StateRollingBack || out.Code == uint16(api.MayLoseWrites)
	if g == nil || !stores || v.Replicas.Confirmed(g).Position == "" {
		return
	}
	if len(out.Received) == 0 {
		out.Received = g.Received
	}
	out.Received = replicas.Storable(v.Env, v.Replicas.WithConfirmed(g, out.Received)...)
}
