package fleet

import (
	"context"
	"slices"

	"github.com/zerokeeper/zero/cluster/keeper/internal/propose"
	"github.com/zerokeeper/zero/cluster/keeper/internal/scope"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wire"
)

const (
	// maxInstances bounds the instances of one proxy. During a reload a proxy has several processes. One is listed under the proxy's name,
	// and each other under an id of its own, as an instance.
	maxInstances = 8
	// reloadLevel is the feature level of the first release that lists instances. They need no new command, so the level does not rise.
	reloadLevel = 13
)

// rowsOf returns the rows of a proxy's process: that of the name, and that of its instance. Either may be nil.
func rowsOf(state *fsm.State, cluster, id, incarnation string) (named, instance *fsm.Proxy) {
	own := func(id string) *fsm.Proxy {
		if row := state.Proxy(cluster, id); row != nil && row.Incarnation == incarnation {
			return row
		}
		return nil
	}
	return own(id), own(fsm.InstanceID(id, incarnation))
}

func callersRows(state *fsm.State, who wire.Principal) (named, instance *fsm.Proxy) {
	return rowsOf(state, who.Hello.Cluster, who.ID, who.Hello.Incarnation)
}

// instancesOf lists the instances of a proxy's name.
func instancesOf(state *fsm.State, cluster, id string) []*fsm.Proxy {
	return slices.DeleteFunc(state.AllProxies(cluster), func(p *fsm.Proxy) bool { return !p.IsInstance() || p.Name() != id })
}

// Named is Active without instances. A proxy has one vote, however many processes it has.
func (v *Voters) Named(state *fsm.State, cluster string) []*fsm.Proxy {
	return slices.DeleteFunc(v.Active(state, cluster), (*fsm.Proxy).IsInstance)
}

// Passing reports whether a reload's new process already serves the proxy's clients, but is still listed as an instance.
func (v *Voters) Passing(state *fsm.State, p *fsm.Proxy) bool {
	return slices.ContainsFunc(instancesOf(state, p.Cluster, p.ID), func(heir *fsm.Proxy) bool {
		beat := v.presence.Proxy(heir)
		return heir.Status == fsm.StatusUp && beat.Fresh() && !beat.Beside
	})
}

// yields reports whether the process that has a name may lose it at once, although it holds a lease.
//
// R5: every switch must still stop that process. A later switch finds the process under its instance. An open switch may have
// read the list before the instance was on it, and then knows the process only by the name.
func (v *Voters) yields(state *fsm.State, of name) bool {
	row := state.Proxy(of.cluster, of.id)
	if of.role != api.RoleProxy || row == nil {
		return false
	}
	_, instance := rowsOf(state, row.Cluster, row.ID, row.Incarnation)
	if instance == nil || instance.Status != fsm.StatusUp || !v.presence.Proxy(instance).Beside {
		return false
	}
	return !slices.ContainsFunc(state.Groups(), func(g *fsm.HostGroup) bool {
		return g.Cluster == row.Cluster && (g.OpenSwitch != "" || g.Rewind.Holds())
	})
}

// staysBeside reports whether a heartbeat counts for the caller's instance. A successor that has the ports takes the name here, when it can.
func (s *Server) staysBeside(ctx context.Context, who wire.Principal, beat api.ProxyHeartbeatRequest) bool {
	state := s.env.Store.State()
	named, instance := callersRows(state, who)
	if instance != nil {
		// R5: a late heartbeat of the old process must not remove its instance. The new process may be taking the name right now, and switches
		// then find the old process only by that instance.
		if last := s.fleet.Presence.Proxy(instance); last.Beside && last.Seq > beat.Seq {
			return true
		}
	}
	if beat.Beside || named != nil || instance == nil {
		return beat.Beside
	}
	return beat.Status != api.StatusUp || !s.inherit(ctx, state, who, beat.Version)
}

// inherit gives a proxy's name to a successor, unless the predecessor still needs it. It waits for no lease, because the
// successor's own lease must go on.
func (s *Server) inherit(ctx context.Context, state *fsm.State, who wire.Principal, version string) bool {
	c := claimant{nameOf(who), who.Hello.Incarnation}
	from := s.fleet.Names.holderOf(c.name)
	if old := state.Proxy(c.cluster, c.id); old != nil && !s.fleet.Voters.yields(state, c.name) {
		gone := func() bool {
			return old.Status == fsm.StatusUnreg && !s.fleet.Connections.HasProxy(old) || s.fleet.Voters.Lapsed(old)
		}
		if !gone() {
			return false
		}
		defer s.fleet.Leases.leave(process{proxyHolder(old.Cluster, old.ID), old.Incarnation})()
		if !gone() { // R5: it got a lease meanwhile
			return false
		}
	}
	if !s.fleet.Names.take(c, from) {
		return false
	}
	register := &fsm.RegisterProxy{
		Cluster: c.cluster, ID: c.id, Address: who.Hello.Address, Version: version, Incarnation: c.incarnation, Accounts: scope.Accounts(who),
	}
	if err := propose.InTerm(ctx, s.env, s.term(), register); err != nil {
		s.env.Log.Debug("a proxy's name did not pass; the next heartbeat tries again", "cluster", c.cluster, "proxy", c.id, "error", err)
		return false
	}
	s.env.Log.Info("proxy reloaded", "cluster", c.cluster, "proxy", c.id, "version", version)
	return true
}

// beatBeside lists a process under its instance, and takes its heartbeat. A predecessor may still have the name's row too.
func (s *Server) beatBeside(ctx context.Context, who wire.Principal, beat api.ProxyHeartbeatRequest) error {
	if err := s.listInstance(ctx, who, beat); err != nil {
		return err
	}
	own := func() []*fsm.Proxy {
		named, instance := callersRows(s.env.Store.State(), who)
		return slices.DeleteFunc([]*fsm.Proxy{instance, named}, func(row *fsm.Proxy) bool { return row == nil })
	}
	for _, row := range own() {
		s.fleet.Presence.beatProxy(ProxyKey(row.Cluster, row.ID), beat)
	}
	if err := s.heardAll(ctx, who.Hello.Cluster, who.ID, beat.Stamps); err != nil { // R25
		return err
	}
	for _, row := range own() {
		if row.Status == fsm.StatusUnreg {
			continue
		}
		if err := s.followProxy(ctx, row, beat); err != nil {
			return err
		}
	}
	return nil
}

func (s *Server) listInstance(ctx context.Context, who wire.Principal, beat api.ProxyHeartbeatRequest) error {
	state, hello := s.env.Store.State(), who.Hello
	named, instance := callersRows(state, who)
	id := fsm.InstanceID(who.ID, hello.Incarnation)
	switch holder := state.Proxy(hello.Cluster, who.ID); {
	case instance != nil, beat.Status == api.StatusUnreg:
		return nil
	case holder != nil && holder.Status == fsm.StatusUnreg:
		return api.Errorf(api.Conflict, "proxy %s is unregistered, so none of its processes may write", who.ID)
	case state.Proxy(hello.Cluster, id) != nil:
		return api.Errorf(api.Conflict, "another process is listed as %s: reload again", id)
	case named == nil && len(instancesOf(state, hello.Cluster, who.ID)) >= maxInstances:
		return api.Errorf(api.Conflict, "proxy %s has %d old processes already: wait for their sessions, or stop one", who.ID, maxInstances)
	}
	err := propose.Report(ctx, s.env, &fsm.RegisterProxy{
		Cluster: hello.Cluster, ID: id, Address: hello.Address, Version: beat.Version, Incarnation: hello.Incarnation, Accounts: scope.Accounts(who),
	})
	if err == nil {
		s.env.Log.Info("proxy registered", "cluster", hello.Cluster, "proxy", id, "address", hello.Address)
	}
	return err
}

// unlistInstance removes an instance whose process has the name now, or has released its lease.
func (s *Server) unlistInstance(ctx context.Context, instance *fsm.Proxy) error {
	return propose.InTerm(ctx, s.env, s.term(), &fsm.RemoveProxy{Cluster: instance.Cluster, ID: instance.ID, From: instance.Status})
}

// keepersWithoutReload names the keepers that would take a proxy's second process for a twin.
func (s *Server) keepersWithoutReload() (names []string) {
	for _, m := range s.env.Members() {
		if m.FeatureLevel < min(reloadLevel, fsm.FeatureLevel()) {
			names = append(names, m.Name)
		}
	}
	return names
}
