//go:build !linux || race

package link

import "net"

// Prompt returns nc unchanged. The race detector sees the order of a send and its receive only in
// the standard library's calls.
func Prompt(nc net.Conn) net.Conn { return nc }
