// Package distance runs fleets on a network that delays packets. Each keeper, proxy and server has a host of its own, and
// the clients are beside their proxies. The tests need the flag -long, and ZERO_BIN may name the programs of a release.
package distance
