// Package health knows how an agent's server is: whether it answers, hangs, stalls or is dead.
//
// [Server] probes the server, caches its state, and follows and kills its process. [Status] is all of that at one instant.
// [Alarms] holds the problems that need an operator. [Logins] tests the logins that a switch will need.
package health
