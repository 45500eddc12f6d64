// Package keeper answers requests, monitors proxies and agents, distributes configurations and drives switches.
//
// Every keeper answers, but only the leader decides. A follower answers NotLeader, with the leader's address, to a
// request that needs the leader. The leader's duties start after the term's barrier is applied, and end with the term.
//
// This package runs the term (term.go), and connects the components (components.go) and the features (features.go).
// Package feature defines the contract that both follow.
//
// # Components
//
//	internal/fleet       proxies and agents: connections, heartbeats, proofs of leadership, leases
//	internal/replicas    who may have acknowledged a write: recorded replicas, high-water marks, strangers, restarts
//	internal/switching   planned switches and failovers: the detector, the driver, the choice of a candidate
//	internal/freeze      host groups whose primary the keepers may have forgotten
//	internal/configs     publishing, pushing and rolling back configurations
//	internal/hooks       the delivery of a switch's events to hooks
//	internal/rewind      returning a host group to an earlier point of its archive
//	internal/work        the list of long work, and rolling restarts
//	internal/rehearsal   periodic checks of each keeper's disk, hooks and routes
//	internal/roster      the fleet's certificates: enrolment, revocation, the trust mode
//	internal/keyrotation replacing keys and the CA
//	internal/listeners   the nodes' reports on the ports of transfers
//	internal/health      views, findings and metrics
//
// DESIGN.md has the rules between the components, and the order of their locks.
//
// # Invariants
//
// W is the time after a grant at which the leader may count the lease as expired (lease.Times.Wait).
// jepsen/model/RULES.md explains the rules R1 to R51.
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
