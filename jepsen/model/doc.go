// Package model is an explicit-state model checker for the switch protocol. It visits every state within small bounds.
// Keepers, proxies and agents must follow the same protocol: rules R1 to R51 (Rules).
//
// # Properties
//
//   - S1a: no proxy can route a write to a server other than the recorded primary.
//   - S1b: no other server is writable while its agent runs.
//   - S2/S3: the primary has every acknowledged write, except those that policy "available" recorded as lost.
//   - S4: from any state, a run without further faults ends the switch, and all proxies write to one primary.
//   - S5: only the recorded primary holds a failsafe lease.
//
// A Scope bounds a search: the participants, the lease length, and the numbers of switches, writes and faults.
// AllGuards is the correct protocol. A Mutant lacks a Guard, and the search must catch every mutant.
//
// # Abstractions
//
//   - The log is one linearizable Record. An election may happen between any two actions.
//   - A deposed leader continues on its old knowledge. Without VerifyGrant it answers heartbeats, and without Term it proposes steps.
//   - An order (StopWriting, Fence, Prepare, …) may arrive any number of times after its step commits. That covers loss, delay, duplication,
//     reordering and stale senders.
//   - Each holder has one heartbeat answer in flight. A newer answer replaces it, and it expires with its lease.
//   - A heartbeat arrives the moment it is sent. An earlier sending would only shorten the lease.
//   - Any leader may use the answer to an order at any later time.
//   - Time is discrete. A lease lasts Scope.Lease ticks from its sending on the slowest clock. A keeper waits at least as long on the fastest.
//   - No actor is forced to act, which covers pauses. The exception is a live agent, which must set read_only in time.
//     Agents are paused and killed explicitly.
//   - A write passes check, send, binlog, OK and relay, with any delay between. Logs are sets of writes.
//
// The model omits the rules that are not Modelled: restored keepers, datasource identity and writes that bypass read_only.
// It also omits degraded semi-sync, pools, statements that outlive their connection, and multiple groups.
//
// # Invariants
//
//   - A Complete search misses a state only by a fingerprint collision (below 1 in 10,000 for 50 million states).
//   - Every trace is a shortest trace.
//   - A scope's state count does not depend on the number of workers.
package model
