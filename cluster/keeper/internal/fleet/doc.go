// Package fleet tracks the proxies and agents: their connections, their last heartbeats and their leases.
//
// The parts of a [Fleet] share no lock. Other components take the parts that they need. The [Server] answers heartbeats, and passes
// each to the components that act on it.
//
//	connections.go       the command connections, and orders over them
//	presence.go          the last heartbeats, and how long ago they came
//	proofs*.go           proofs of leadership (R1)
//	leases.go            grants a lease, and says when a lease has certainly expired (R2)
//	heartbeat_answers.go what a heartbeat's answer allows (R4)
//	roster.go, expiry.go which proxies take part in switches, and who is marked as lost
//	heartbeats.go        the requests of proxies and agents, with registration.go and kill.go
//	operator.go          an operator's requests to single proxies and agents
package fleet
