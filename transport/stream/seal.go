package stream

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"io"
	"net"
	"sync"
)

const (
	// sealFrom is the number of bytes after which a seal saves more than its handshakes cost.
	sealFrom = 4 << 20
	// offerFrom is less, so that the offer arrives before data fills the buffers on the way.
	offerFrom = sealFrom / 16
	// maxFlights bounds the unread handshake chunks. A TLS handshake has at most three in a row.
	maxFlights = 4
)

// sealConfig serves both ends of a seal. The hops authenticate the whole handshake, so the certificate proves nothing.
// The hops also hide the key shares. A post-quantum exchange would add only buffers, which a session never frees.
var sealConfig = &tls.Config{
	MinVersion:                  tls.VersionTLS13,
	CurvePreferences:            []tls.CurveID{tls.X25519, tls.CurveP256},
	InsecureSkipVerify:          true,
	SessionTicketsDisabled:      true,
	DynamicRecordSizingDisabled: true,
	GetCertificate:              func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return anonymous() },
}

var anonymous = sync.OnceValues(func() (*tls.Certificate, error) {
	public, key, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		return nil, err
	}
	der, err := x509.CreateCertificate(rand.Reader, new(x509.Certificate), new(x509.Certificate), public, key)
	return &tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}, err
})

// seal is one end of the TLS session between the ends of a stream. It is also the connection below that session.
// The handshake travels in chunks of the stream, and later records use the bare socket.
type seal struct {
	net.Conn // the socket
	s        *Stream
	session  *tls.Conn

	flights chan []byte // from the stream's reader
	unread  []byte      // of the current flight
	deaf    bool        // flights is closed

	shaking, running sync.WaitGroup
	bare             bool // the handshake has succeeded
}

// wantSeal is each end's consent. The opener sends the offer, and the server may then start the handshake.
func (s *Stream) wantSeal() {
	if s.pool == nil {
		select {
		case s.mature <- struct{}{}:
		default:
		}
	} else if s.conn.sealable && !s.offered.Swap(true) {
		_ = s.interject(kindOffer, []byte{0}) // an ended or broken stream needs no seal
	}
}

// interject sends a chunk between the writer's chunks, unless the direction has ended.
func (s *Stream) interject(k kind, payload []byte) error {
	s.writing.Lock()
	defer s.writing.Unlock()
	if s.outEnd != 0 {
		return net.ErrClosed
	}
	return s.conn.write(append(s.appendHead(nil, k, len(payload)), payload...))
}

// takeSeal is the onSeal of a stream's end. It never waits for the writer, so a stalled direction delays no data.
func (s *Stream) takeSeal(k kind, payload []byte) error {
	switch opener := s.pool != nil; {
	case k == kindOffer:
		if !opener && s.seal == nil && payload[0] == 1 {
			s.startSeal(tls.Client)
		}
		return nil
	case k == kindFlight && opener && s.seal == nil:
		s.startSeal(tls.Server)
	case s.seal == nil:
		return s.conn.unexpected(k)
	case k == kindSealed:
		return s.seal.switchReader()
	}
	select {
	case s.seal.flights <- payload:
		return nil
	default:
		return s.conn.unexpected(k)
	}
}

// startSeal runs the handshake. If the handshake fails, the stream stays with the TLS of its hops.
func (s *Stream) startSeal(side func(net.Conn, *tls.Config) *tls.Conn) {
	e := &seal{Conn: s.conn.sock, s: s, flights: make(chan []byte, maxFlights)}
	s.seal, e.session = e, side(e, sealConfig)
	e.shaking.Add(1)
	e.running.Go(func() {
		e.bare = e.due() && e.session.Handshake() == nil
		e.shaking.Done()
		if e.bare {
			e.switchWriter()
			afterSeal()
		}
	})
}

// due lets the server wait until its stream is mature. It reports false if the stream ends first.
func (e *seal) due() bool {
	if e.s.pool != nil {
		return true
	}
	select {
	case <-e.s.mature:
		return true
	case <-e.flights:
		return false
	}
}

func (e *seal) switchWriter() {
	e.s.writing.Lock()
	defer e.s.writing.Unlock()
	if c := e.s.conn; e.s.outEnd == 0 && c.send(kindSealed) == nil { // a failure closes the connection
		c.top, c.sealedOut = e.session, true
	}
}

// switchReader waits only for computation, because the peer switches after its last flight.
func (e *seal) switchReader() error {
	e.endFlights()
	e.shaking.Wait()
	if !e.bare {
		return e.s.conn.unexpected(kindSealed)
	}
	e.s.conn.source = e.session
	e.s.conn.r.Reset(e.session)
	return nil
}

func (e *seal) endFlights() {
	if !e.deaf {
		e.deaf = true
		close(e.flights)
	}
}

// stop ends the handshake of a stream that has ended.
func (e *seal) stop() {
	e.endFlights()
	e.running.Wait()
}

func (e *seal) Read(b []byte) (int, error) {
	if e.bare {
		return e.Conn.Read(b)
	}
	if len(e.unread) == 0 {
		if e.unread = <-e.flights; e.unread == nil {
			return 0, io.EOF
		}
	}
	n := copy(b, e.unread)
	e.unread = e.unread[n:]
	return n, nil
}

func (e *seal) Write(b []byte) (int, error) {
	if e.bare {
		return e.Conn.Write(b)
	}
	return len(b), e.s.interject(kindFlight, b)
}
