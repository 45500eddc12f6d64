// Package datagram is the UDP port of a transfer, at a tunnel client or at a node.
//
// A port gives each visitor's address a flow of its own, which its owner joins to a stream. It drops the datagrams that it cannot queue.
package datagram
