package distance

import (
	"math"
	"net"
	"time"

	"golang.org/x/sys/unix"
)

// byKernel returns tcpi_min_rtt, if the kernel has one for the connection.
func byKernel(conn *net.TCPConn) (_ time.Duration, known bool) {
	raw, err := conn.SyscallConn()
	if err != nil {
		return 0, false
	}
	var info *unix.TCPInfo
	closed := raw.Control(func(fd uintptr) { info, err = unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO) })
	if closed != nil || err != nil || info.Min_rtt == 0 || info.Min_rtt == math.MaxUint32 {
		return 0, false
	}
	return time.Duration(info.Min_rtt) * time.Microsecond, true
}
