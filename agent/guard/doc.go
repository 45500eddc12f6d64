// Package guard is a process that stands in for a dead or hung agent. It makes the database server read-only before the
// lease ends.
//
// The agent starts the guard (Post.Keep) and shares a page of memory with it (Post). The page holds the deadlines for
// fencing and killing the server. Watch runs the guard.
//
// # Invariants
//
//   - The guard knows a lease's end before the agent uses the lease. An update is two memory stores and never blocks.
//   - The guard acts later than a live agent, but before the lease ends. It leaves a server alone that the agent has
//     fenced.
//   - A dead or hung guard causes an alarm, never a fence.
//   - An orphaned guard exits once it is disarmed, or the server is read-only or dead.
//     Beside a parked replica it first waits up to a minute for the promotion, and then starts the applier.
//   - Only the newest guard is in charge of a page.
package guard
