// Package rolelock lets one change of a server's role run at a time. Holding the lock is called having the turn.
// Every write of the agent's memory needs the turn too.
package rolelock
