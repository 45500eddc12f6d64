// Package rewind returns a host group to an earlier point of its archive, or replaces a standby's data with a copy of its source.
//
// The leader runs the step of the recorded state again and again, until the heartbeats show its result (R6). A step keeps
// nothing that the next leader would need. Package tasks rebuilds the other servers, and takes the full backup.
//
//	requests.go an operator's requests
//	plan.go     what refuses a rewind
//	driver.go   the leader's loop
//	steps.go    the work of each state
//	copy.go     what differs for a copy
//
// The check that a replica can be cloned runs in the plan, at the start, after restoring and after swapping. After restoring, the
// group stays writable until the cause is repaired, but tables that MySQL cannot clone end the rewind. After swapping, 15 s of
// failures bring the old data back.
package rewind
