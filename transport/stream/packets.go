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
func JoinPackets(ctx context.Context, s *Stream, flow io.ReadWriteCloser) (result error) {
	defer s.release()
	d := &duplex{done: func(err error) { result = err }, abort: func() {
		s.conn.Close()
		flow.Close()
	}}
	d.run(ctx, direction{move: func() error { return s.end(nil, s.sendPackets(flow)) }}, direction{move: func() error {
		defer flow.Close()
		return s.deliverPackets(flow)
	}})
	return result
}

// Queue is a flow that needs no buffer while it waits. A *net.UDPConn needs none either.
type Queue interface {
	// Next takes the place of Read.
	Next() (datagram []byte, err error)
}

func (s *Stream) sendPackets(flow io.Reader) error {
	next, err := datagrams(flow)
	if err == nil {
		err = s.accept()
	}
	for err == nil {
		var buf *buffer
		var n int
		if buf, n, err = next(); err == nil {
			err = s.sendData(buf[:headroom+n])
			buffers.Put(buf)
		} else if errors.Is(err, net.ErrClosed) {
			return io.EOF
		}
	}
	return err
}

// datagrams returns a function that reads flow like an intake.
func datagrams(flow io.Reader) (func() (*buffer, int, error), error) {
	switch flow := flow.(type) {
	case *net.UDPConn:
		in, err := newIntake(flow, maxDatagram)
		return func() (*buffer, int, error) {
			if buf, n, err := in.read(); err != io.EOF {
				return buf, n, err
			}
			return buffers.Get().(*buffer), 0, nil // an empty datagram
		}, err
	case Queue:
		return func() (*buffer, int, error) {
			datagram, err := flow.Next()
			if err != nil {
				return nil, 0, err
			}
			buf := buffers.Get().(*buffer)
			return buf, copy(buf[headroom:headroom+maxDatagram], datagram), nil
		}, nil
	}
	return func() (*buffer, int, error) {
		buf := buffers.Get().(*buffer)
		n, err := flow.Read(buf[headroom : headroom+maxDatagram])
		return buf, n, err
	}, nil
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
