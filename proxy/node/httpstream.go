package node

import (
	"context"
	"io"
	"net"
	"os"
	"time"

	"github.com/zerokeeper/zero/transport/stream"
)

// httpStream is a stream as a connection of an HTTP client, which uses neither addresses nor deadlines.
type httpStream struct {
	*stream.Stream
	metrics *metrics
	cancel  context.CancelFunc
}

// newHTTPStream also closes the stream when ctx ends.
func newHTTPStream(ctx context.Context, s *stream.Stream, m *metrics) *httpStream {
	ctx, cancel := context.WithCancel(ctx)
	context.AfterFunc(ctx, func() { s.Close() })
	return &httpStream{Stream: s, metrics: m, cancel: cancel}
}

func (s *httpStream) Read(b []byte) (int, error) {
	n, err := s.Stream.Read(b)
	s.metrics.fromTarget(n)
	return n, err
}

func (s *httpStream) Write(b []byte) (int, error) {
	n, err := s.Stream.Write(b)
	s.metrics.toTarget(n)
	return n, err
}

// ReadFrom makes a bufio.Writer pass each piece of a slow upload on at once.
func (s *httpStream) ReadFrom(r io.Reader) (int64, error) { return io.Copy(struct{ io.Writer }{s}, r) }

// Close does not wait for the stream's last round trip, because the transport calls it under locks.
func (s *httpStream) Close() error {
	s.cancel()
	return nil
}

func (*httpStream) LocalAddr() net.Addr              { return &net.TCPAddr{} }
func (*httpStream) RemoteAddr() net.Addr             { return &net.TCPAddr{} }
func (*httpStream) SetDeadline(time.Time) error      { return os.ErrNoDeadline }
func (*httpStream) SetReadDeadline(time.Time) error  { return os.ErrNoDeadline }
func (*httpStream) SetWriteDeadline(time.Time) error { return os.ErrNoDeadline }
