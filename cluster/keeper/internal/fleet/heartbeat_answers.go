package fleet

import (
	"cmp"
	"slices"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/markers"
	"github.com/zerokeeper/zero/transport/wire"
)

// proxyAnswer returns a proxy's status, the live version and a grant per host group (R4), and the groups that the lease
// covers. An unlisted or leaving proxy gets no lease and must hold, because no switch would stop it.
func (s *Server) proxyAnswer(state *fsm.State, who wire.Principal, beat api.ProxyHeartbeatRequest, leaving bool) (api.HeartbeatAnswer, []string) {
	cluster := who.Hello.Cluster
	answer := api.HeartbeatAnswer{Seq: beat.Seq, Grants: []api.Grant{}}
	var counts []string
	var replaying []string
	listed := false
	row := cmp.Or(callersRows(state, who))
	if row != nil {
		answer.Status, answer.Instance = row.Status, row.IsInstance()
		listed = row.Status != fsm.StatusUnreg && !leaving
		replaying = s.fleet.Presence.OthersReplaying(row)
		if listed && answer.Instance != beat.Beside { // a reload is about to move the name to the new process
			answer.IntervalMS = max(s.times.HeartbeatInterval.Milliseconds()/8, 1)
		}
	}
	if listed {
		answer.LeaseMS = s.times.Lease.Milliseconds()
	}
	if live := state.LiveConfig(cluster); live != nil {
		answer.ConfVersion = live.ConfigID
	}
	for _, g := range state.Groups() {
		if g.Cluster == cluster {
			answer.Avoid = append(answer.Avoid, s.avoided(state, g)...)
		}
		if g.Cluster == cluster && !g.IsFrozen() && understands(g, beat.KnowsFlavor, beat.KnowsSites) { // R25: a frozen group gets no grant
			g := s.fleet.Leases.forProxies(g)
			one := baseGrant(state, g)
			closed, _ := s.closedForClone(state, g)
			one.Open = one.Open && listed && !closed && !s.fleet.Presence.Agent(one.Primary.Address).Empty // R42
			if one.Open && slices.Contains(beat.Leaseless, g.Name) && s.awaitsWritable(state, g, row, beat.Probes[g.Name]) {
				one.Open, answer.IntervalMS = false, max(s.times.HeartbeatInterval.Milliseconds()/8, 1) // the proxy asks again soon
			}
			one.PauseMS, one.PauseWrites = s.pause(g)
			one.Failsafe, one.Peers = failsafe(state, g)
			one.Members = Members(state, g)
			one.Stopping = s.stopping(g)
			if report, splits := beat.Reads[g.Name]; splits {
				one.Readers = s.readServers(state, g, report)
			} else if report, asks := beat.Readers[g.Name]; asks {
				one.Readers = s.readServers(state, g, report)
			}
			if slices.Contains(beat.Feeds, g.Name) && !fsm.Suspended(state) { // the reader may be the original site's standby
				one.Feed = feedGrant(state, g)
			}
			one.HoldReads = s.holdsReads(state, g)
			if beat.Confirmed != nil {
				one.Confirmed = s.Replicas.Confirmed(g)
				// A marker that a filter has left out would say that its transaction never committed.
				if view := s.fleet.Presence.Agent(g.Primary()).Clients; view == nil || markers.Filtered(view.Filters) == "" {
					one.Confirmed.Lossless = g.Lossless(state)
					one.Confirmed.Alone = g.Degraded.Alone && !g.Degraded.Restoring
				}
			}
			one.OthersReplay = beat.KnowsReplay && slices.Contains(replaying, g.Name)
			one.ReplayHold = s.fleet.ReplayHolds.For(g.Name, ProxyBeat{ProxyHeartbeatRequest: beat})
			one.Drain = listed && draining(state, g)
			answer.Grants = append(answer.Grants, one)
			if one.Open || one.Drain { // R2, R4: a drain lease counts too
				counts = append(counts, g.Name)
			}
		}
	}
	return answer, counts
}

// avoided lists the servers in a suspended fleet's configuration that may belong to the original site.
func (s *Server) avoided(state *fsm.State, g *fsm.HostGroup) []string {
	if !fsm.Suspended(state) {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(g.Datasources), func(address string) bool { return s.fleet.Presence.Agent(address).Heard })
}

// stopping lists the servers that have announced a clean stop. An old heartbeat counts, because a reboot also stops the agent.
func (s *Server) stopping(g *fsm.HostGroup) (addresses []string) {
	for _, address := range g.Datasources {
		if s.fleet.Presence.Agent(address).Stopping != "" {
			addresses = append(addresses, address)
		}
	}
	return addresses
}

// agentAnswer builds an agent's grant, which names the primary and says whether it may be writable. It also returns the
// group that the agent's lease covers.
func (s *Server) agentAnswer(state *fsm.State, address, incarnation string, seq uint64) (api.HeartbeatAnswer, []string) {
	answer := api.HeartbeatAnswer{Seq: seq, Status: fsm.StatusUp, Grants: []api.Grant{}}
	var counts []string
	if row := state.Agent(address); row == nil || row.Incarnation != incarnation {
		return answer, nil // a newer process answers for the server
	}
	answer.LeaseMS = s.times.Lease.Milliseconds()
	g, _ := state.GroupOf(address)
	if g != nil && g.IsFrozen() {
		return answer, nil // R25: a grant would overwrite the agent's memory; replicas keep acknowledging
	}
	if beat := s.fleet.Presence.Agent(address); g != nil && !understands(g, beat.KnowsFlavor, beat.Site != nil) {
		return answer, nil
	}
	answer.Moment = api.Moment{Epoch: state.Epoch(), Index: state.Index()}
	if g != nil {
		one := baseGrant(state, g)
		admission, held := s.Replicas.Admission(g) // R29
		held = held || s.Withholds != nil && s.Withholds(g)
		one.Open, one.Admission = agentOpen(g) && !(held && one.Primary.Address == address), &admission
		one.Policy = cmp.Or(g.Settings.Policy, fsm.PolicyLossless)
		one.ReplicaSet, one.ReplicaVersion = g.ReplicaSet(), g.RecordVersion // R17
		replica := g.Replica(address)
		if one.Apart = state.Apart(g, address); one.Apart == fsm.ApartAbandoned && !s.fleet.Presence.Agent(address).KnowsRewind {
			one.Apart = fsm.ApartHandsOff // R31: an older agent would make its server follow
		}
		one.PurgeForSpace = g.Settings.Edition >= PurgesForSpaceEdition && one.Apart != fsm.ApartHandsOff
		one.ServerAccounts = g.Settings.ServerAccounts && one.Apart != fsm.ApartHandsOff && g.OpenSwitch == ""
		one.CheckKey = s.CheckKeyDue != nil && s.CheckKeyDue(state, g)
		one.Acknowledge = replica == fsm.ReplicaJoining || replica == fsm.ReplicaMember    // R20
		one.Degraded = g.Degraded.On() && !g.Degraded.Restoring || len(g.Datasources) == 1 // only a single server waits for no replica; an absent replica still counts
		if one.Primary.Address == address {
			s.fleet.ReplayHolds.notePrimary(g.Name, address, held)
			one.Lost, one.Full = s.fleet.Presence.lostReplicas(state, g)
			one.Events, one.EventMarks = s.eventsToWake(state, g)
			_, one.ClosedForClone = s.closedForClone(state, g)
		} else {
			tellVerdict(&one, s.describe(state, g, address))
			one.LoadedDump = s.loadedDump(state, g, address)
			one.PrimaryEvents, one.EventMarks = s.primaryEvents(state, g, address)
			one.Replaced = s.replaced(state, g, address)
			one.InUse = InUse(s.fleet.Presence.Proxy, state, g, address)
		}
		one.Failsafe, one.Peers = failsafe(state, g)
		one.Cluster, one.Donors = g.Cluster, s.donors(g, address)
		one.Members, one.ReplicationTLS = Members(state, g), s.groupTLS(g, address)
		one.Avoid = s.avoided(state, g)
		if s.Stops != nil {
			one.Stop = s.Stops(address)
		}
		one.Reign, one.Position = g.Reign, s.Replicas.Reminder(g, address)
		answer.Grants = append(answer.Grants, one)
		if one.Open && one.Primary.Address == address {
			counts = append(counts, g.Name)
		}
	}
	return answer, counts
}

// mayShowPhantoms reports whether a MySQL primary is dead or not admitted yet. Its crash recovery commits transactions that no
// replica has, and a failover would take them back (R34). The server may answer before its agent's next heartbeat.
func (s *Server) mayShowPhantoms(g *fsm.HostGroup) bool {
	if !g.IsMySQL() || len(g.Recorded) == 0 {
		return false
	}
	beat := s.fleet.Presence.Agent(g.Primary())
	verdict, held := s.Replicas.Admission(g)
	// When the server is back, its first heartbeat is stored before the leader has compared it with the replicas.
	unjudged := beat.Restart != nil && beat.Primary == beat.Address && verdict.Started != beat.Started
	return held || beat.Dead || unjudged
}

// agentOpen reports whether the primary of g may be writable (R4). No server may be writable from the start of fencing
// until the commit or the rollback. A rewound primary waits for a replica.
func agentOpen(g *fsm.HostGroup) bool {
	return g.Step != fsm.StepFencing && g.Step != fsm.StepCatchingUp && (!g.Rewind.Closed || g.Rewind.State == fsm.RewindReopening)
}

// baseGrant builds a group's basic grant, which is open unless a switch holds writes.
func baseGrant(state *fsm.State, g *fsm.HostGroup) api.Grant {
	grant := api.Grant{
		HostGroup: g.Name,
		Stamp:     StampOf(state, g),
		Committed: g.Committed, PrimaryMoved: g.PrimaryMoved,
		Index:   g.Writable,
		Primary: Datasource(state, g.Primary()),
		Open:    g.Open(),
		Flavor:  g.Flavor,
		Site:    SiteRole(g),
	}
	if g.History.Rewound != 0 {
		grant.History = new(api.History(g.History))
	}
	return grant
}

// draining reports whether proxies get a drain lease, which lets work in flight finish and nothing begin. Only a planned
// switch grants drain leases, in *stopping*. They count for R2: fencing waits until each proxy has drained, or until W
// after its last grant. A drain lease cannot revive a proxy that was counted out, because a proxy only extends a live
// lease (R3).
func draining(state *fsm.State, g *fsm.HostGroup) bool {
	if g.Step != fsm.StepStopping {
		return false
	}
	s := state.Switch(g.OpenSwitch)
	return s != nil && s.State == fsm.StateStopping && s.Kind != fsm.KindFailover && s.Site.MayBeLost == ""
}

// failsafe returns whether a group uses failsafe, and where its agents listen. Agents and proxies need these addresses
// when no keeper is reachable.
func failsafe(state *fsm.State, g *fsm.HostGroup) (on bool, peers []api.Peer) {
	if !g.Settings.Failsafe {
		return false, nil
	}
	for _, address := range g.Datasources {
		if a := state.Agent(address); a != nil && a.Listen != "" {
			peers = append(peers, api.Peer{Address: address, Listen: a.Listen})
		}
	}
	return true, peers
}

// lostReplicas lists the leaving or unrecorded replicas whose agents are lost, or that a full disk keeps from turning
// their acknowledgements off. The primary's agent watches their connections. full has the addresses of the second kind.
func (p *Presence) lostReplicas(state *fsm.State, g *fsm.HostGroup) (list []api.Datasource, full []string) {
	addresses := slices.Concat(g.Datasources, g.ReplicaSet())
	slices.Sort(addresses)
	for _, address := range slices.Compact(addresses) {
		recorded := g.Replica(address)
		if address == g.Primary() || recorded != "" && recorded != fsm.ReplicaLeaving {
			continue
		}
		switch a, beat := state.Agent(address), p.Agent(address); {
		case a != nil && a.Status == fsm.StatusLost:
			list = append(list, Datasource(state, address))
		case beat.DiskFault() != "" && beat.SemiSync.Replica:
			list = append(list, Datasource(state, address))
			full = append(full, address)
		}
	}
	return list, full
}
