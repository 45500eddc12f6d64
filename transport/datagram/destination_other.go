//go:build !linux

package datagram

import "syscall"

// reportDestinations does nothing, so a reply leaves from the address that the routing table picks.
func reportDestinations(_, _ string, _ syscall.RawConn) error { return nil }
