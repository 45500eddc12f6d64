// Package ctl is zeroctl: the command tree with which operators drive a
// cluster. Main runs the tree. Each family of commands is a package below internal, and DESIGN.md lists them.
//
// # Requests
//
// The commands send the requests of package api through the interface Keepers. ClientKeepers implements
// Keepers with package transport, and hides frames, redirects and sessions. Every change goes through
// Keepers.Write and applies once, despite retries.
//
// # Output
//
// Answers go to stdout, everything else to stderr. -o table (the default) prints aligned text with control
// characters escaped, in colour only on a terminal. -o json prints one object. On failure the object has the
// member
//
//	"error": {"code": 2004, "message": "…", "exit": 4}
//
// where code is an api.Code.
//
// # Exit codes
//
// 0 ok, 1 failed, 2 no keeper reachable, 3 bad input, 4 refused, 5 unhealthy, 64 usage. Package internal/exit maps every
// api.Code to an exit code.
//
// # Invariants
//
//   - A request has a deadline (--timeout), a wait a bound (--wait).
//   - A file is written whole or not at all.
//   - Nothing the keepers send can move the cursor of the operator's terminal.
//   - No secret is printed; passwords are given by reference.
package ctl
