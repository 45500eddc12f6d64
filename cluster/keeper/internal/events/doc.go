// Package events keeps the event log: who changed what, from where, when, and with which outcome.
//
// An event reaches the state machine in one of four ways:
//
//   - A request's first proposal carries it in its header, so that the change and its record are one log entry.
//   - A handler that acts outside Raft calls propose.Announce, which commits the event first.
//   - The state machine derives the events of zero's own decisions, and the ends of switches and tasks.
//   - Refusals, counts and later outcomes wait in memory, and share an entry when no switch is running.
//
// Only the last way can lose an event, and no operator's change depends on it.
//
// Each kind has its own limit, so that refusals cannot displace a change. Buffered events are stored within a minute, and counts
// of sections within 10 minutes. A started event is followed by an End event with its id, or by the same request again. An agent
// reports its gRPC calls afterwards, with reportedBy, and loses them if it stops first.
package events
