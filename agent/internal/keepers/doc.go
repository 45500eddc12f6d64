// Package keepers holds what the agent knows from the keepers. [Contact] has the link to their leader and the answer to
// the last heartbeat. [Locator] derives the server's host group and primary from that answer, the memory and the orders.
package keepers
