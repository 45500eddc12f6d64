// Package drills restores a host group's archive on a schedule, to prove that it can be restored.
//
//	GROUP/drills/record.json     the last drill, and the last one that passed
//	GROUP/drills/claims/SERVER   an empty object that an agent renews during its drill
//
// The agents share the schedule and the results through the storage, so both survive restarts and need no keeper.
// A drill runs in a process of its own. Its memory and its load therefore cannot delay the agent's lease.
//
// The OOM killer takes that process first. A host without space, memory, programs or access leaves the drill to another agent,
// and records no failure. After a failure, the next full backup is tested at once. An error can quote rows, so with encryption
// only the agent's log has it.
package drills
