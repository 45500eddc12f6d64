// Package suspend gives the server to a task that stops it or replaces its data: a clone, a rewind or an ordered restart.
//
// Such a task may take hours, and a switch must not wait for it. So the task holds the role lock only while it checks that
// the server may stop and marks the agent as suspended. A suspended agent refuses orders, leaves the server alone and
// expects its death. It still stores grants and enforces the lease.
package suspend
