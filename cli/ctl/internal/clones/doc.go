// Package clones is "zeroctl clone", which rebuilds a replica from another server.
package clones
