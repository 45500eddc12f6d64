package datagram

import (
	"errors"
	"syscall"
)

// reportDestinations lets a reply leave from the address that the visitor used. A visitor ignores replies from any other.
func reportDestinations(network, _ string, raw syscall.RawConn) error {
	level, option := syscall.IPPROTO_IPV6, syscall.IPV6_RECVPKTINFO
	if network == "udp4" {
		level, option = syscall.IPPROTO_IP, syscall.IP_PKTINFO
	}
	var refused error
	err := raw.Control(func(fd uintptr) { refused = syscall.SetsockoptInt(int(fd), level, option, 1) })
	return errors.Join(err, refused)
}
