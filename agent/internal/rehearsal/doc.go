// Package rehearsal regularly tries, without harm, what only a failover or a clone needs of an agent's host.
//
// No check writes to the binary log, takes a lock or takes the agent's role lock, and none begins during a switch. The component words
// what it finds on its own host. It reports attempts on other hosts as trials, because only the keepers know whether those
// hosts are up. DESIGN.md lists the checks.
//
// A failed check repeats within 2 s. Costly checks of accounts run once a minute. A session keeps the global privileges of its
// login, so the agent reconnects when a lost one is back. On MySQL a partial revoke counts as a missing privilege, and skipped
// errors cannot be counted.
package rehearsal
