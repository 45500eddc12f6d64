// Package keepertest runs real keepers for the tests of features. Tests start them inside simnet.Bubble, and so in simulated
// time on a network in memory. Outside a bubble, as in benchmarks, they get loopback ports.
//
// The package imports every feature, so its users are external tests (package NAME_test).
package keepertest
