// Package failsafe keeps a primary writable while no keeper answers (R18).
//
// The primary's agent asks all other agents of its replica set, in rounds, for a promise to accept no promotion. When all
// have promised, it takes a lease, and lends shorter ones to proxies. [Failsafe] is both sides of that exchange, and
// [Promises] stores the promise that this agent has given.
package failsafe
