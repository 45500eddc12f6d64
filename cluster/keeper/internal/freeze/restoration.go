package freeze

import (
	"context"
	"slices"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/propose"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/wait"
)

// addressOwnedAfter is how long an adopted site must hold the service address before it stops yielding it to other machines.
const addressOwnedAfter = time.Hour

// watchRestoration takes the steps of a restoration that need no operator.
func (f *Freezer) watchRestoration(ctx context.Context, term uint64) {
	pause := max(f.Times.HeartbeatInterval/4, time.Millisecond)
	for unheld := time.Now(); wait.Sleep(ctx, pause); {
		var err error
		state := f.Env.Store.State()
		switch stage := fsm.RestorationOf(state).Stage; {
		case stage == "":
			return
		case stage != fsm.RestoreAdopted || !f.holdsAddresses(state):
			unheld = time.Now()
			err = f.recognizeFleet(ctx, term)
		case time.Since(unheld) >= addressOwnedAfter:
			err = propose.InTerm(ctx, f.Env, term, &fsm.AdvanceRestoration{From: stage})
		}
		if err != nil && ctx.Err() == nil && f.frozen.mayLog("the restoration") {
			f.Env.Log.Warn("the end of the keepers' restore is not recorded, and is tried again", "error", err)
		}
	}
}

// recognizeFleet ends the suspension if a host of the saved fleet reports here, because then only the keepers were restored.
func (f *Freezer) recognizeFleet(ctx context.Context, term uint64) error {
	state := f.Env.Store.State()
	for _, host := range fsm.RestorationOf(state).Hosts {
		if f.survives(state, host) {
			step := &fsm.AdvanceRestoration{From: fsm.RestoreUndecided, Note: host.Address + " has outlived the former keepers"}
			return propose.InTerm(propose.WithAnnouncer(ctx, nil), f.Env, term, step)
		}
	}
	return nil
}

// survives tells a saved host from a new one at its address. A new agent remembers no group until the thaw. One from an earlier
// rehearsal does, but a restored server has another id.
func (f *Freezer) survives(state *fsm.State, host fsm.SavedHost) bool {
	if !host.Proxy {
		beat := f.Presence.Agent(host.Address)
		return beat.Fresh() && beat.HostGroup != "" && (host.ServerID == "" || beat.ServerID == host.ServerID)
	}
	heard := func(p *fsm.Proxy) bool { return p.Address == host.Address && f.Presence.Proxy(p).Fresh() }
	return slices.ContainsFunc(state.Groups(), func(g *fsm.HostGroup) bool { return slices.ContainsFunc(state.Proxies(g.Cluster), heard) })
}

func (f *Freezer) holdsAddresses(state *fsm.State) bool {
	for _, g := range state.Groups() {
		holds := func(p *fsm.Proxy) bool {
			report := f.Presence.Proxy(p).About(g.Settings.ServiceAddress)
			return report != nil && report.State == api.AddressHeld
		}
		if g.Settings.ServiceAddress != "" && !slices.ContainsFunc(state.Proxies(g.Cluster), holds) {
			return false
		}
	}
	return true
}

// checkOwnPrimary keeps a rebuilt site's proxies from writing to a server of the saved fleet.
func (f *Freezer) checkOwnPrimary(ctx context.Context, term uint64, primary string) error {
	if err := f.recognizeFleet(ctx, term); err != nil {
		return err
	}
	state := f.Env.Store.State()
	if fsm.Suspended(state) && state.Agent(primary) != nil && !f.Presence.Agent(primary).Fresh() {
		return api.Errorf(api.NotReady, "the agent of %s has not reported to the restored keepers, so that server may still belong to the original site: "+
			"start its agent, or name a restored server", primary)
	}
	return nil
}

func (f *Freezer) fleetResume(ctx context.Context, _ *rpc.Request[struct{}]) (rpc.None, error) {
	if err := f.Env.Leads(); err != nil {
		return rpc.None{}, err
	}
	if err := f.recognizeFleet(ctx, f.Term()); err != nil {
		return rpc.None{}, err
	}
	state, err := f.Env.Store.Linearizable(ctx)
	if err != nil || !fsm.Suspended(state) {
		return rpc.None{}, err
	}
	step := &fsm.AdvanceRestoration{From: fsm.RestorationOf(state).Stage, To: fsm.RestoreAdopted, Note: "the rebuilt site replaces the original"}
	return rpc.None{}, propose.Report(ctx, f.Env, step)
}
