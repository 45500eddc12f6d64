// Package drills restores a host group's archive on a schedule, to prove that it can be restored.
//
//	GROUP/drills/record.json     the last drill, and the last one that passed
//	GROUP/drills/claims/SERVER   an empty object that an agent renews during its drill
//
// The agents share the schedule and the results through the storage, so both survive restarts and need no keeper.
// A drill runs in a process of its own. Its memory and its load therefore cannot delay the agent's lease.
package drills
