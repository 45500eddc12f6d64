// Package parallel overlaps requests to a storage, where each request mostly waits for the network.
package parallel
