// Package agent is zeroagent, which runs on a database server's host. Only the agent makes that server writable.
//
// Keepers direct the agent in two ways. An order is a request for one step of a switch. A grant comes with each
// heartbeat's answer and names the primary; the reconcile loop (internal/reconcile) makes the server match the newest one.
// The memory is the agent's durable state. The record is the keepers' list of the replicas that acknowledge commits. A
// stamp is a switch's generation and step. Numbers such as R14 name the project's safety rules.
//
// This package has the heartbeat and the orders (order_*.go). They direct the components below internal, which wiring.go
// connects. DESIGN.md has the map of the components and the order of their locks.
//
// # Invariants
//
//   - Stamps only rise (R8). The agent refuses an order or grant below the highest stamp seen. Duplicates are harmless.
//   - An order must match the host group, the server's address and the server's identity (R24).
//   - Only a lease makes the server writable (R14). The newest grant must name the server, and a replica must have been
//     prepared for that commit.
//   - The server is read-only or killed before the lease ends (R15). No hung operation delays that. Package guard
//     stands in for a dead or hung agent.
//   - A starting agent resumes its predecessor's lease, or stays silent until the server is read-only.
//   - The generation, role and prepared generation are on disk before the agent answers or changes the server (R16).
//   - Role changes run one at a time (package rolelock). An order interrupts the reconcile loop.
//   - Without keepers, a primary stays writable only while all other agents of its stored replica set durably promise
//     to refuse promotion (R18). Leases lent to proxies end no later.
//   - An agent with a live promise is neither prepared nor promoted. A prepared agent promises nothing (R13).
//   - A server counts as dead only when its process is confirmed gone.
//   - Heartbeats wait neither for the server nor for a role change.
//   - A clone stops only a server that is outside the record, with the keepers' permit and outside a switch.
package agent
