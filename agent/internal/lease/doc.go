// Package lease lets an agent's server be writable only while a lease lasts (R14), and fences the server before that
// lease ends (R15).
//
// [Lease] holds the lease. It comes from a keeper's answer, from failsafe, or from the agent's previous process.
// [Fencer] makes the server read-only or kills it. The guard process does the same when the agent is dead or hangs.
package lease
