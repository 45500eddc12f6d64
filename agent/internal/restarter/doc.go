// Package restarter restarts a replica's server when the keepers order it.
//
// The server first reports itself unfit, and stops only after the keepers have dropped it from the record of acknowledging
// replicas. So no failover waits for it. A file lets the next agent process finish an interrupted restart.
package restarter
