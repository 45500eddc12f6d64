// Package keeper answers requests, monitors proxies and agents, distributes configurations and drives switches.
//
// Every keeper answers, but only the leader decides. A follower answers NotLeader, with the leader's address, to a
// request that needs the leader. The leader's duties start after the term's barrier is applied, and end with the term.
//
// Features such as sections and watch are packages of their own. features.go lists them, and package feature defines
// their contract.
//
// # Files
//
//	start here           keeper.go, lead.go (the leader's duties), handlers.go (the requests), features.go
//	heartbeats           hello.go, proxies.go, agents.go, presence.go, missing_proxies.go, pause.go
//	leases               leases.go, proofs*.go, draining.go, writable.go, failsafe.go
//	starting a switch    switches.go, dryrun.go
//	driving a switch     drive*.go (the loop), steps_*.go, votes.go, orders.go, silent_peers.go
//	preflight            steps_before.go, preflight_failover.go, clients.go, server_identity.go, inflight.go, reach.go
//	dead primaries       evidence.go (decides), detect.go (requests the failover)
//	choosing a primary   choose.go, candidate_ranking.go, received.go, errant_servers.go, ignored_servers.go, position.go
//	recorded replicas    replicas.go, joining.go, lost_replicas.go
//	frozen groups        restore.go, adopt.go, thaw.go, split_cluster.go
//	configurations       configs.go, publish.go, push.go
//	hooks                hooks.go, hook_events.go
//	status and metrics   views.go, failover_obstacles.go, metrics*.go
//	other requests       admin_requests.go, maintenance.go, snapshot.go, kill.go, sessions.go
//	test controls        control.go, control_off.go
//
// # Invariants
//
// W is the time after a grant at which the leader may count the lease as expired (lease.Times.Wait).
// docs/rules.md explains the rules R1 to R29.
//
//   - Durable state lives in package fsm. The leader keeps heartbeats and connections only in memory.
//   - The leader records a decision before acting on it (R6), in the term of the decision (R7).
//   - Every order of a switch that changes something carries the switch id and the stamp (R8).
//   - A timeout means unknown, not failed (R9). The leader asks the state machine, the proxy or the agent again.
//   - A lease needs a proof of leadership that started after the heartbeat arrived (R1). The leader notes the grant
//     before it answers.
//   - A switch commits only when every proxy has stopped and the old primary is fenced. An expired lease replaces
//     either confirmation (R2).
package keeper
