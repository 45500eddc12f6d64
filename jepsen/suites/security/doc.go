// Package security tests what a closed fleet hides and whom it refuses, with real programs. `make security` runs the tests.
//
// The capture reads every packet between the hosts of its own fleet, and needs root. Its control is the one scenario
// with an open fleet of today's programs, where failsafe and clones still use tokens.
package security
