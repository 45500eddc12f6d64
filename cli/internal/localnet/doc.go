// Package localnet limits a port that is bound to all addresses to some of its host's networks. Unlike a port at one
// address, it opens whatever address the host has, and answers on loopback and on a floating address too.
package localnet
