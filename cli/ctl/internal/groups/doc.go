// Package groups is "zeroctl group" and "zeroctl brake": it shows host groups, pauses their failover, and restarts,
// reopens, thaws and verifies them.
package groups
