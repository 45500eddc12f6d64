package clone

import (
	"bytes"
	"cmp"
	"context"
	"crypto/ed25519"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/zerokeeper/zero/transport/resolve"
)

// The beginnings of a recipient's connection to a donor.
const (
	Prefix      = "ZCLN" // both sides prove the token
	FleetPrefix = "ZCLF" // both sides show their certificates
)

// The kinds of frames.
const (
	kindProof   = 'P'
	kindRequest = 'R'
	kindTrial   = 'T'
	kindLogin   = 'L'
	kindOffer   = 'O'
	kindGo      = 'G'
	kindData    = 'D'
	kindWait    = 'W'
	kindEnd     = 'E'
	kindFailure = 'F'
)

const (
	maxBlock   = 256 << 10
	maxFrame   = maxBlock + 1024 // a block that does not compress grows a little
	greetLimit = 10 * time.Second
	stallLimit = time.Minute // for one frame
)

var (
	errToken   = errors.New("the two agents have different tokens")
	errDamaged = errors.New("the donor's stream is damaged")
)

// link carries frames. Any goroutine may send, and one may receive.
type link struct {
	conn    net.Conn
	raw     *batchConn // below conn
	close   func()
	sending sync.Mutex
	body    []byte // reused by each receive
}

// newLink makes a link that ends with ctx. Closing skips TLS's last message, which could block.
func newLink(ctx context.Context, conn *tls.Conn) *link {
	raw := conn.NetConn().(*batchConn)
	stop := context.AfterFunc(ctx, func() { raw.Close() })
	return &link{conn: conn, raw: raw, close: func() { stop(); raw.Close() }}
}

func (l *link) send(kind byte, body []byte) error {
	l.sending.Lock()
	defer l.sending.Unlock()
	if err := l.conn.SetWriteDeadline(time.Now().Add(stallLimit)); err != nil {
		return err
	}
	l.raw.gather()
	frame := net.Buffers{binary.BigEndian.AppendUint32([]byte{kind}, uint32(len(body))), body}
	_, err := frame.WriteTo(l.conn)
	return cmp.Or(err, l.raw.flush())
}

func (l *link) sendJSON(kind byte, v any) error {
	body, err := json.Marshal(v)
	if err != nil {
		return err
	}
	return l.send(kind, body)
}

// receive reads a frame of one of the kinds. The body is valid until the next call. The error is never io.EOF.
func (l *link) receive(kinds ...byte) (kind byte, body []byte, err error) {
	var head [5]byte
	if err = l.conn.SetReadDeadline(time.Now().Add(stallLimit)); err == nil {
		_, err = io.ReadFull(l.conn, head[:])
	}
	kind, size := head[0], binary.BigEndian.Uint32(head[1:])
	if err == nil {
		if size > maxFrame || kind != kindFailure && !slices.Contains(kinds, kind) {
			return 0, nil, fmt.Errorf("%w: a frame of kind %q and %d bytes", errDamaged, kind, size)
		}
		l.body = slices.Grow(l.body[:0], int(size))[:size]
		_, err = io.ReadFull(l.conn, l.body)
	}
	switch {
	case err != nil:
		return 0, nil, fmt.Errorf("the connection to the other agent broke: %v", err)
	case kind == kindFailure:
		return 0, nil, fmt.Errorf("the donor reports: %.1000s", bytes.ToValidUTF8(l.body, nil))
	}
	return kind, l.body, nil
}

func (l *link) expectJSON(kind byte, v any) error {
	_, body, err := l.receive(kind)
	if err != nil {
		return err
	}
	return json.Unmarshal(body, v)
}

// proofs finishes the handshake, and returns what each side must send. A proof is valid only in its own TLS session.
func proofs(conn *tls.Conn, token func() (string, error)) (recipient, donor []byte, err error) {
	if err := conn.Handshake(); err != nil {
		return nil, nil, fmt.Errorf("no TLS handshake, for which the donor needs --clone-donate: %w", err)
	}
	secret, err := token()
	if err != nil || secret == "" {
		return nil, nil, also(errors.New("the token is missing"), err)
	}
	state := conn.ConnectionState()
	session, err := state.ExportKeyingMaterial("EXPORTER-zero-clone", nil, sha256.Size)
	proof := func(role string) []byte {
		mac := hmac.New(sha256.New, []byte(secret))
		mac.Write(append([]byte(role), session...))
		return mac.Sum(nil)
	}
	return proof("recipient"), proof("donor"), err
}

func (l *link) expectProof(want []byte, kinds ...byte) (kind byte, _ error) {
	kind, got, err := l.receive(kinds...)
	if err == nil && !hmac.Equal(got, want) {
		return kind, errToken
	}
	return kind, err
}

// connect opens the connection that a link runs on.
func (c Config) connect(ctx context.Context, address string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, greetLimit)
	defer cancel()
	if c.Dial != nil {
		return c.Dial(ctx, address)
	}
	return resolve.Dialer{Proves: true}.DialContext(ctx, "tcp", address)
}

// dial connects to a donor that knows the token.
func (c Config) dial(ctx context.Context, address string, token func() (string, error)) (*link, error) {
	return c.greet(ctx, address, token, kindProof)
}

// greet sends the proof as a frame of that kind.
func (c Config) greet(ctx context.Context, address string, token func() (string, error), kind byte) (*link, error) {
	return c.greetAfter(ctx, Prefix, address, token, kind)
}

func (c Config) greetAfter(ctx context.Context, prefix, address string, token func() (string, error), kind byte) (_ *link, err error) {
	raw, err := c.connect(ctx, address)
	if err != nil {
		return nil, err
	}
	conn := tls.Client(newBatchConn(raw), &tls.Config{MinVersion: tls.VersionTLS13, InsecureSkipVerify: true}) // the proofs authenticate
	l := newLink(ctx, conn)
	late := time.AfterFunc(greetLimit, l.close)
	defer func() {
		if !late.Stop() {
			err = fmt.Errorf("no answer within %v", greetLimit)
		}
		if err != nil {
			l.close()
		}
	}()
	if _, err := io.WriteString(raw, prefix); err != nil {
		return nil, err
	}
	mine, theirs, err := proofs(conn, token)
	if err != nil {
		return nil, err
	}
	if err := l.send(kind, mine); err != nil {
		return nil, err
	}
	_, err = l.expectProof(theirs, kindProof)
	return l, err
}

// admit is the donor's side of greet. A caller without the token learns nothing that depends on the token.
func (l *link) admit(conn *tls.Conn, token func() (string, error)) (trial bool, _ error) {
	theirs, mine, err := proofs(conn, token)
	if err != nil {
		return false, err
	}
	kind, err := l.expectProof(theirs, kindProof, kindTrial)
	if err != nil {
		return kind == kindTrial, also(err, l.send(kindFailure, []byte(errToken.Error())))
	}
	return kind == kindTrial, l.send(kindProof, mine)
}

// turnAway tells a recipient with a token why no token counts here.
func (l *link) turnAway(reason error) (trial bool, _ error) {
	kind, _, err := l.receive(kindProof, kindTrial)
	if err != nil {
		return false, err
	}
	return kind == kindTrial, also(reason, l.send(kindFailure, []byte(reason.Error())))
}

// anonymousTLS returns a server's configuration with a throwaway certificate.
func anonymousTLS() (*tls.Config, error) {
	public, private, err := ed25519.GenerateKey(nil)
	if err != nil {
		return nil, err
	}
	der, err := x509.CreateCertificate(rand.Reader, &x509.Certificate{}, &x509.Certificate{}, public, private)
	return &tls.Config{
		MinVersion: tls.VersionTLS13, SessionTicketsDisabled: true,
		Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: private}},
	}, err
}
