// Package backuplock keeps backup locks out of the way of a switch.
//
// A full backup, or a donation to a clone, takes locks such as BACKUP STAGE BLOCK_COMMIT. These block a primary's fence
// and a candidate's applier, while clients wait. So each copy runs in a context from [Holders.Begin], and the agent
// cancels all those contexts before the server's role changes.
package backuplock
