// Package relays tests services and tunnels from outside, with real processes and real tools.
//
// Each test has a lab of eight hosts. Each host is a network namespace without a route out of the lab.
//
//	k1 k2 k3   keepers
//	n1 n2 n3   zeroproxy as a node
//	office     the tunnel client that listens
//	plant      the tunnel client that dials, and the servers
//
// The test itself is the operator and the visitor. Transfers end at the plant's loopback address, which only a tunnel can reach.
//
// The short form runs the labs concurrently and checks behaviour. With -long the labs run one at a time, with full sizes and
// the promised times. The long form needs an idle machine. Both forms need root.
package relays
