// Package freeze stops a host group whose primary the keepers may have forgotten, and lets it go on (R25).
// That happens after the keepers were restored from a snapshot, or when two keeper groups serve one host group.
//
//	freeze.go          notices a stamp that is ahead of the record
//	adopt.go           finds the primary from what the agents remember
//	thaw.go            thaws a group when its agents agree
//	operator_thaw.go   thaws a group with the primary that an operator names
//	split_cluster.go   asks the keepers of another group for their stamps
package freeze
