package model

import "fmt"

// This file models power cuts and clean shutdowns of single hosts, and so of a site, with every order of return (R36).
// A position is a count of writes. The primary syncs its binary log. The keepers remember no position, as after their own
// restart. Replica 0 may sync its relay log.

var powerGuards = []string{
	"BootCompared",     // a new boot id puts a replica in doubt
	"DoubtStored",      // the doubt outlasts a restart of the agent, and a later clean shutdown
	"ServerStopNeeded", // the agent's stop alone is no clean shutdown
	"SyncedBefore",     // sync_relay_log counts as it was before the cut
	"CatchUpNeeded",    // the doubt ends with the primary's position, not with a connection
	"EveryoneVouches",  // one replica in doubt refuses the failover, even if it is not the candidate
	"ColdStartWaits",   // hosts that start together keep their primary
}

const powerWrites = 2

type poweredReplica struct {
	Has, Synced   uint8
	Off, Clean    bool // the host is down; its server closed the relay log first
	Syncs         bool
	Booted, Doubt bool
}

type powerState struct {
	Logged, Acknowledged uint8
	Down                 bool // the primary
	Replicas             [2]poweredReplica
	Cold                 bool // all hosts were down at once, and the primary still has time to start
	Waited, Over         bool
	Wrong                string
}

func (s powerState) violated() string { return s.Wrong }

func powerSteps(without string) steps[powerState] {
	return func(s powerState, offer func(bool, string, func(*powerState))) {
		step := func(may bool, what string, f func(*powerState)) {
			offer(may && !s.Over, what, func(n *powerState) {
				f(n)
				if n.Down && n.Replicas[0].Off && n.Replicas[1].Off {
					n.Cold, n.Waited = true, false
				}
			})
		}
		step(!s.Down && s.Logged < powerWrites, "write", func(n *powerState) { n.Logged++ })
		step(!s.Down, "the primary's host goes down", func(n *powerState) { n.Down = true })
		step(s.Down, "the primary returns", func(n *powerState) { n.Down, n.Cold = false, false })
		step(s.Down, "the wait for a cold start ends", func(n *powerState) { n.Cold, n.Waited = false, true })
		for i := range s.Replicas {
			s.replicaSteps(i, without, func(may bool, what string, f func(*poweredReplica)) {
				step(may, fmt.Sprintf("replica %d %s", i, what), func(n *powerState) {
					f(&n.Replicas[i])
					n.Acknowledged = max(n.Acknowledged, n.Replicas[i].Has)
				})
			})
		}
		a, b := s.Replicas[0], s.Replicas[1]
		doubt := a.Doubt || b.Doubt
		if without == "EveryoneVouches" {
			doubt = a.Doubt && b.Doubt
		}
		waits := a.Booted && b.Booted && !s.Waited && without != "ColdStartWaits"
		step(s.Down && !a.Off && !b.Off && !doubt && !waits, "a lossless failover commits", func(n *powerState) {
			n.Over = true
			switch {
			case max(a.Has, b.Has) < s.Acknowledged:
				n.Wrong = "R36: a lossless failover loses an acknowledged write"
			case s.Cold:
				n.Wrong = "R36: a cold start moves the primary"
			}
		})
	}
}

func (s powerState) replicaSteps(i int, without string, step func(bool, string, func(*poweredReplica))) {
	r := s.Replicas[i]
	follows := !r.Off && !s.Down
	step(follows && r.Has < s.Logged, "receives and acknowledges", func(n *poweredReplica) {
		n.Has++
		if n.Syncs {
			n.Synced = n.Has
		}
	})
	step(follows && (r.Has == s.Logged || without == "CatchUpNeeded"), "has caught up", func(n *poweredReplica) { n.Booted, n.Doubt = false, false })
	step(!r.Off, "writes its pages back", func(n *poweredReplica) { n.Synced = n.Has })
	step(!r.Off, "loses power", func(n *poweredReplica) { n.Off, n.Has = true, n.Synced })
	step(!r.Off, "loses power after its agent's stop", func(n *poweredReplica) { n.Off, n.Has, n.Clean = true, n.Synced, without == "ServerStopNeeded" })
	step(!r.Off, "shuts down", func(n *poweredReplica) { n.Off, n.Synced, n.Clean = true, n.Has, true })
	step(!r.Off, "gets a new agent process", func(n *poweredReplica) { n.Doubt = n.Doubt && without != "DoubtStored" })
	for _, syncs := range []bool{false, true} {
		step(r.Off && (i == 0 || !syncs), fmt.Sprintf("boots, syncing: %v", syncs), func(n *poweredReplica) {
			kept := r.Clean || r.Syncs || syncs && without == "SyncedBefore" || without == "BootCompared"
			n.Off, n.Clean, n.Booted, n.Syncs, n.Doubt = false, false, true, syncs, r.Doubt || !kept
		})
	}
}
