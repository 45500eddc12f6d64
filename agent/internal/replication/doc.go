// Package replication keeps an agent's server in its place in the group's replication.
//
//   - [Follower] points the server at the primary, and judges a server with errant transactions.
//   - [SemiSync] turns both sides of semi-sync on and off as the keepers record it (R20).
//   - [Restarts] keeps a restarted primary closed until the keepers have compared it with its replicas (R29).
//   - [Strangers] and [Released] notice commits that no recorded replica has acknowledged (R28, R37).
//
// Each has its own state and lock. A method named Hold keeps that state still while a heartbeat reads the other components.
package replication
