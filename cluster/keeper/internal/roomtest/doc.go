// Package roomtest gives the tests of a room a keeper's environment without Raft or a network.
// Tests that need whole keepers use package keepertest.
package roomtest
