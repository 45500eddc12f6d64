// Package phrase writes and reads the texts from which a keeper, or another program, takes a fact.
//
// Each text is in the Raft log or passes between released programs, so its spelling is a format, and the tests pin it.
// Do not add a phrase for a new fact: give the fact a field, or a type if it stays in memory.
//
//	stored.go   texts in the replicated state, each with its writer and its reader
//	sent.go     texts that an agent writes, or that zeroctl and the console read
package phrase
