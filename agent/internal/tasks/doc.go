// Package tasks holds the reports on clones, backups and restarts that heartbeats carry to the keepers. A task pushes its
// state here, so that no heartbeat waits for a task's own lock.
package tasks
