// Package rolelock lets one change of a server's role run at a time.
// Every write of the agent's memory needs the role lock too.
package rolelock
