// Package fleet starts real processes for tests and the demo: keepers, proxies, agents, MariaDB servers and any other command.
// All share one temporary directory. They run on loopback, or on hosts with a network namespace of their own.
// Every suite builds its installation from these parts. The package runs on Linux only.
//
// # Invariants
//
//   - Close stops the processes in reverse order and removes the directory.
//   - If the program dies without Close, the kernel kills its children. A janitor process then kills their process groups and removes the directory.
//   - A port is handed out once, lies outside the ephemeral range, and is claimed against other fleets until Close.
//   - Fleets share no port, directory or subnet, whether they run in one program or in several.
//   - Every wait has a timeout. A child that dies during a wait is an immediate error, with the end of its log.
//   - The places that tests and scenarios hold never exceed the machine's budget, across all programs.
//   - Close reports every unexpected exit.
//
// A fleet of today's programs is closed. TRUST=open opens every fleet whose Options name no mode.
// KEEP=1 keeps the directory after Close. KEEP=0 removes it even after a failure.
package fleet
