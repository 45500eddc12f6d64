// Package standby stores a host group's source, and keeps a standby's primary replicating from it (R49).
//
// The reconcile loop calls [Channel.Tend] while the server leads under a lease. Tend retries every failure for ever, because
// a switch at the source can cause nearly any error for a while. Fences stop the channel without this package.
package standby
