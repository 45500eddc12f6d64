// Package tasks is the keepers' side of clones and backups.
//
// The leader records a task, and then orders an agent to run it. Agents also start tasks on their own.
// Heartbeats repeat the running tasks and the last outcomes, so a new leader misses nothing.
// Only a change of state enters the log. Progress stays in the heartbeats.
//
// An order does not permit an agent to replace data. The agent asks for a permit before the copy, and again
// before it stops its server, which may be hours later.
//
// The guards, the choice of a donor and auto_clone are pure functions of a view of one host group.
package tasks
