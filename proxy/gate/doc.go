// Package gate controls the writes of one host group. A gate admits statements to the primary,
// counts the work in flight, and queues statements during a switch.
//
// The gate does no I/O and knows nothing about MySQL. A session takes a [Ticket] before a write or
// a transaction. It releases the ticket when the result is relayed and no transaction is open.
// Package proxy drives the gate with Hold, Drain, SetPrimary and Open.
//
// # Invariants
//
//   - A gate starts held and without a primary (R11).
//   - One critical section checks that the gate is open and counts the ticket (R12a). When Drain
//     returns nil, no write was in flight and nothing could enter.
//   - Open admits the waiters in order of arrival, within its own critical section, ahead of later
//     callers.
//   - A gate is open only during its lease (R10, R12). At the end, tickets become invalid, and are
//     paused or ended (R12d). Only a new lease of the same primary makes those tickets valid
//     again.
//   - The queue is bounded by time, by the number of waiters, and by their bytes.
//   - A ticket is bound to its primary. After the primary changes, the holder may send nothing and
//     relay no OK (R12b, R12c).
//
// The build tag "nohold" disables holding, as a negative control for tests. See DESIGN.md.
package gate
