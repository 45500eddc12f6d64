//go:build !linux || race

package mysql

import "net"

// prompt returns nc unchanged. The race detector sees the order of a send and its receive only in
// the standard library's calls.
func prompt(nc net.Conn) net.Conn { return nc }
