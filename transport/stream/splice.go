package stream

import (
	"io"
	"net"
)

// spliceFrom is the smallest chunk of a plain stream that stays inside the kernel.
const spliceFrom = 32 << 10

// pipes limits the splices of the process. Each holds a pipe, and an unprivileged user gets only 64 large pipes.
var pipes = make(chan struct{}, 16)

// reservePipe reports whether n bytes should be spliced. The caller then calls splice.
func reservePipe(n int) bool {
	if n < spliceFrom {
		return false
	}
	select {
	case pipes <- struct{}{}:
		return true
	default:
		return false
	}
}

// splice writes prefix and then exactly n bytes of src to dst. It frees the reserved pipe.
func splice(dst *net.TCPConn, prefix []byte, src *net.TCPConn, n int) error {
	defer func() { <-pipes }()
	if len(prefix) > 0 {
		if _, err := dst.Write(prefix); err != nil {
			return err
		}
	}
	_, err := io.CopyN(dst, src, int64(n))
	return err
}

// spliceTo writes prefix and the rest of the current data chunk to dst.
func (s *Stream) spliceTo(dst *net.TCPConn, prefix []byte) error {
	prefix, _ = s.take(prefix, s.conn.r.Buffered()) // buffered bytes cannot fail, and are fewer than spliceFrom
	n := s.left
	s.left = 0
	err := splice(dst, prefix, s.conn.sock.tcp, n)
	if err != nil && !connected(dst) { // the other direction may still carry the last bytes of dst
		s.torn = true
		return err
	}
	return s.conn.broken(err)
}
