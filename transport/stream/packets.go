package stream

import (
	"context"
	"errors"
	"io"
	"net"
)

const maxDatagram = 1<<16 - 1

// JoinPackets relays datagrams between s and flow, and then releases s and closes flow.
// Each Read and each Write of flow moves one datagram, which may be empty. Close must end a waiting Read.
// The end of either direction ends both.
func JoinPackets(ctx context.Context, s *Stream, flow io.ReadWriteCloser) error {
	defer s.release()
	d := &duplex{abort: func() {
		s.conn.Close()
		flow.Close()
	}}
	return d.run(ctx, func() error { return s.end(nil, s.sendPackets(flow)) }, func() error {
		defer flow.Close()
		return s.deliverPackets(flow)
	})
}

func (s *Stream) sendPackets(flow io.Reader) error {
	b := make([]byte, headroom+maxDatagram)
	err := s.accept()
	for err == nil {
		var n int
		if n, err = flow.Read(b[headroom:]); err == nil {
			err = s.sendData(b[:headroom+n])
		} else if errors.Is(err, net.ErrClosed) {
			return io.EOF
		}
	}
	return err
}

func (s *Stream) deliverPackets(flow io.Writer) error {
	for {
		switch err := s.next(); {
		case err == io.EOF:
			return nil
		case err != nil:
			return err
		case s.left > maxDatagram:
			return s.conn.broken(ErrProtocol)
		}
		buf := buffers.Get().(*buffer)
		datagram, err := s.take(buf[:0], s.left)
		if err == nil {
			_, err = flow.Write(datagram)
		}
		buffers.Put(buf)
		if err != nil {
			return err
		}
	}
}
