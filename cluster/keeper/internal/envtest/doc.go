// Package envtest gives the tests of a component a keeper's environment without Raft or a network.
// Tests that need whole keepers use package keepertest.
package envtest
