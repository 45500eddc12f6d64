// Package switches measures planned switches with real keepers, proxies, agents and database servers, under constant writes.
// It reports blackouts, step times, client errors and lost rows.
//
// # Measures
//
// The clients' blackout is the longest gap between acknowledged writes, from the request until a second after the switch.
// It includes the steady gap, so it errs on the high side. The record's blackout runs only from stopping to recovering.
// One client's longest wait is the slowest single write of that time, since it was due. The blackout hides a stuck client.
// A step's time runs until the next step's timestamp in the record.
//
// A transaction that outlives drain_timeout rolls the switch back, and must still end without an error.
// That case has its own row, because the configuration sets its pause.
//
// # Comparing builds
//
// Two builds (Arm) take turns in blocks of a few switches, because a shared machine's speed drifts.
// Each build has its own processes, and only one has clients at a time. Ratios are the first build's figures to the second's.
// The bare switch takes turns with them. It has only the steps that the servers and the rules demand, in the order of today's protocol.
package switches
