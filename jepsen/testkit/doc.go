// Package testkit has what the tests of any package need: waits, certificates, free ports and real database servers.
// The package imports nothing of zero, so every test may import it. Only tests and jepsen do.
//
// # Invariants
//
//   - Every wait has a limit, and reports the last complaint of its condition.
//   - A port is handed out once, lies outside the ephemeral range, and is claimed against other programs until Close.
//   - A program installs a data directory once. Each server gets a copy.
//   - On Linux, a server dies with the program that started it.
package testkit
