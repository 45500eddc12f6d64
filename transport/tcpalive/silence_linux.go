package tcpalive

import (
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

const (
	looksPerLimit = 6
	// rtoMax is TCP_RTO_MAX_MS, which Linux has from 6.15 on. Without it, the probes of a closed window get up to two minutes apart.
	rtoMax = 44
)

// limitSilence ends a connection that has data to send once its peer's host has been silent for limit. The kernel sends no keepalive
// probes then, and would try for 15 minutes.
//
// TCP_USER_TIMEOUT does that, but also ends a connection whose peer answers with a closed window, as a server does while its
// LOAD DATA waits for a lock. So a timer sets the option only while answers are missing. The timer ends with the socket.
func limitSilence(c syscall.RawConn, limit time.Duration) error {
	s := &silence{socket: c, limit: limit}
	time.AfterFunc(limit/looksPerLimit, s.look)
	return c.Control(func(fd uintptr) {
		_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, rtoMax, int((limit / 2).Milliseconds())) // an older kernel refuses it
	})
}

// silence is the state of one socket's timer.
type silence struct {
	socket syscall.RawConn
	limit  time.Duration
	set    time.Duration // the socket's TCP_USER_TIMEOUT
}

func (s *silence) look() {
	if closed := s.socket.Control(s.adjust); closed == nil {
		time.AfterFunc(s.limit/looksPerLimit, s.look)
	}
}

// adjust leaves a failed call to the next look.
func (s *silence) adjust(fd uintptr) {
	var wanted time.Duration
	info, err := unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO)
	if err != nil || s.unanswered(info) { // a kernel that tells nothing must still give a host up
		wanted = s.limit
	}
	if wanted != s.set && unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, int(wanted.Milliseconds())) == nil {
		s.set = wanted
	}
}

// unanswered reports whether the option is due. For lost data, the kernel counts from the first retransmission. For a closed window
// it counts from the closing, so the limit must have passed already, and with more than one probe.
func (s *silence) unanswered(info *unix.TCPInfo) bool {
	silent := time.Duration(info.Last_ack_recv) * time.Millisecond
	return info.Retransmits > 0 && silent >= s.limit/looksPerLimit || info.Probes > 1 && silent >= s.limit
}
