package upstream

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"database/sql"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	driver "github.com/go-sql-driver/mysql"

	"github.com/zerokeeper/zero/transport/resolve"
	"github.com/zerokeeper/zero/transport/site"
	"github.com/zerokeeper/zero/transport/sqlconn"
)

// loginTimeout bounds the login at one address.
const loginTimeout = 4 * time.Second

// headStart is how long a login runs before the next address is tried too.
const headStart = 500 * time.Millisecond

var errCertificate = errors.New("its certificate is not trusted")

// Conn is one session at a source, with utf8mb4 and otherwise the source's defaults. Give each statement a deadline.
type Conn struct {
	*sql.Conn
	Address string // that has answered
	db      *sql.DB
}

// End closes the connection.
func (c *Conn) End() {
	_, _ = c.Close(), c.db.Close() // nothing was written
}

// Dial logs in over TLS at the first of the source's addresses that lets it. tune may change the driver's settings.
func Dial(ctx context.Context, source site.Source, tune ...func(*driver.Config)) (*Conn, error) {
	if len(source.Addresses) == 0 {
		return nil, errors.New("the source has no address")
	}
	return firstOf(ctx, source.Addresses, (*Conn).End, func(ctx context.Context, address string) (*Conn, error) {
		c, err := dialAt(ctx, source, address, tune)
		if err != nil {
			return nil, fmt.Errorf("log in to %s as %s: %w", address, source.User, err)
		}
		return c, nil
	})
}

// firstOf tries the next address as soon as one fails or has had its head start, so a silent site costs about one timeout.
func firstOf(ctx context.Context, addresses []string, end func(*Conn), dial func(context.Context, string) (*Conn, error)) (*Conn, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var first atomic.Pointer[Conn]
	var logins sync.WaitGroup
	failures := make([]error, len(addresses))
	for i := 0; i < len(addresses) && first.Load() == nil; i++ {
		turn, pass := context.WithTimeout(ctx, headStart)
		logins.Go(func() {
			defer pass()
			switch c, err := dial(ctx, addresses[i]); {
			case err != nil:
				failures[i] = err
			case first.CompareAndSwap(nil, c):
				cancel()
			default:
				end(c)
			}
		})
		<-turn.Done()
	}
	logins.Wait()
	if c := first.Load(); c != nil {
		return c, nil
	}
	return nil, errors.Join(failures...)
}

func dialAt(ctx context.Context, source site.Source, address string, tune []func(*driver.Config)) (*Conn, error) {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	cfg := sqlconn.Config(source.User, source.Password, "", address)
	cfg.DialFunc = resolve.Dialer{}.DialContext
	cfg.InterpolateParams = true
	cfg.ConnectionAttributes = "program_name:zeroagent"
	cfg.TLS = tlsFor(source, host)
	for _, change := range tune {
		change(cfg)
	}
	db, err := sqlconn.Open(cfg)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, loginTimeout)
	defer cancel()
	conn, err := db.Conn(ctx)
	if err != nil {
		_ = db.Close() // nothing is open
		return nil, err
	}
	return &Conn{Conn: conn, Address: address, db: db}, nil
}

// tlsFor sends no host name to proxies whose certificates are pinned, just as the server's channel sends none. A proxy shows
// its second certificate to a client that asks for a name which the first lacks.
func tlsFor(source site.Source, host string) *tls.Config {
	cfg := &tls.Config{
		MinVersion: tls.VersionTLS12, InsecureSkipVerify: true,
		VerifyConnection: func(state tls.ConnectionState) error { return verify(source, host, state.PeerCertificates) },
	}
	if source.CA == "" || source.VerifiesName() {
		cfg.ServerName = host
	}
	return cfg
}

// verify checks that the source's CA, if it has one, has signed the chain, and at an outside source for that host. A proxy of the
// other site must show a certificate that it has reported, because its CA may sign for strangers too.
func verify(source site.Source, host string, chain []*x509.Certificate) error {
	if source.CA == "" {
		return nil
	}
	options := x509.VerifyOptions{Roots: x509.NewCertPool(), Intermediates: x509.NewCertPool()}
	if !options.Roots.AppendCertsFromPEM([]byte(source.CA)) {
		return fmt.Errorf("%w: the CA has no certificate in PEM format", errCertificate)
	}
	if source.VerifiesName() {
		options.DNSName = host
	} else if !strings.Contains(source.CA, string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: chain[0].Raw}))) {
		return fmt.Errorf("%w: no proxy of the other site has reported it", errCertificate)
	}
	for _, certificate := range chain[1:] { // a client's handshake fails without a certificate
		options.Intermediates.AddCert(certificate)
	}
	if _, err := chain[0].Verify(options); err != nil {
		return fmt.Errorf("%w: %w", errCertificate, err)
	}
	return nil
}
