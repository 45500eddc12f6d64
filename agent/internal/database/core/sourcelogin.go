package core

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"slices"

	"github.com/zerokeeper/zero/transport/resolve"
)

// Remote is a temporary login to another server.
type Remote struct {
	*Session
	Wire  *DumpConn
	db    *sql.DB
	route *resolve.Route // of dialConfig
}

// End closes the connection.
func (r *Remote) End() {
	r.Close()
	_ = r.db.Close() // nothing was written, and a dump has closed the connection already
}

// logIn connects to d.address. A nil t means clear text. A fault of TLS matches ErrTLS, and any error ErrUnreachable.
func logIn(ctx context.Context, d dialConfig, t *tlsClient) (*Remote, error) {
	password := ""
	if d.password != nil {
		var err error
		if password, err = d.password(); err != nil {
			return nil, fmt.Errorf("connect to %s: %w: read password of %s: %w", d.address, ErrUnreachable, d.user, err)
		}
	}
	r := &Remote{route: d.route}
	d.password = func() (string, error) { return password, nil }
	d.wrap = func(raw net.Conn) net.Conn {
		r.Wire = newDumpConn(raw, t, password)
		return r.Wire
	}
	connector, err := newConnector(d)
	if err != nil {
		return nil, err
	}
	r.db = sql.OpenDB(connector)
	ctx, cancel := context.WithTimeout(ctx, d.timeout)
	defer cancel()
	conn, err := r.db.Conn(ctx)
	if err == nil {
		r.Session = &Session{Conn: conn, Timeout: d.timeout, dialect: d.dialects[flavorOf(r.Wire.greeting.version)]}
		return r, nil
	}
	_ = r.db.Close() // nothing is open
	if r.Wire != nil && r.Wire.fault != nil {
		err = &tlsError{address: d.address, fault: r.Wire.fault} // the driver says only "invalid connection"
	}
	return nil, fmt.Errorf("connect to %s: %w: %w", d.address, ErrUnreachable, err)
}

// logInAsReplica is DialSource without the check of the identity.
func (s *Server) logInAsReplica(ctx context.Context, host string, port uint16) (*Remote, error) {
	if s.Cfg.ReplicationUser == "" {
		return nil, errors.New("no replication account is configured")
	}
	return s.logInWithSourceTLS(ctx, host, port, s.Cfg.ReplicationUser, s.Cfg.ReplicationPassword)
}

func (s *Server) logInWithSourceTLS(ctx context.Context, host string, port uint16, user string, password func() (string, error)) (*Remote, error) {
	t, err := s.SourceTLS(ctx)
	if err != nil {
		return nil, err
	}
	d := dialConfig{address: Source{Host: host, Port: port}.Address(), user: user, password: password,
		timeout: s.Cfg.StatementTimeout, log: s.Cfg.Logger, dialects: s.dialects, route: new(resolve.Route), distances: &s.distances}
	if t == nil {
		return logIn(ctx, d, anyTLS())
	}
	files, err := s.absolute(ctx, *t)
	if err != nil {
		return nil, err
	}
	client, err := files.client(host)
	if err != nil {
		return nil, &tlsError{address: d.address, fault: err}
	}
	r, err := logIn(ctx, d, client)
	if n := ErrNumber(err); n == NumAccessDenied || n == NumInsecure {
		if fault := s.demandedTLS(ctx, d, *t, n); fault != nil {
			return nil, &tlsError{address: d.address, fault: fault, answer: err}
		}
	}
	return r, err
}

// absolute resolves relative paths as the server does, from its data directory.
func (s *Server) absolute(ctx context.Context, t ReplicationTLS) (ReplicationTLS, error) {
	relative := slices.DeleteFunc([]*string{&t.CA, &t.CAPath, &t.Cert, &t.Key}, func(p *string) bool { return *p == "" || filepath.IsAbs(*p) })
	if len(relative) == 0 {
		return t, nil
	}
	v, err := s.tlsVariables(ctx)
	for _, p := range relative {
		*p = filepath.Join(v.DataDir, *p)
	}
	return t, err
}

// The answers of Dialect.RequiredTLS that need a client certificate.
const (
	RequireX509      = "2"
	RequireSpecified = "3" // ISSUER, SUBJECT or CIPHER
)

// demandedTLS explains a refused login by TLS that the source demands and t lacks, or returns nil. A server gives the same
// answer for that as for a wrong password.
func (s *Server) demandedTLS(ctx context.Context, d dialConfig, t ReplicationTLS, refusal uint16) error {
	demandsTLS := fmt.Errorf("it demands TLS of %s, and this server replicates without: start its agent with --replication-tls", d.user)
	if refusal == NumInsecure {
		return demandsTLS
	}
	if !t.Enabled {
		if r, err := logIn(ctx, d, &tlsClient{}); err == nil {
			r.End()
			return demandsTLS
		}
	}
	switch requires, err := s.requirement(ctx); {
	case err != nil:
		s.Log.Debug("cannot see whether the replication account needs a certificate", "error", err)
	case t.Cert == "" && (requires == RequireX509 || requires == RequireSpecified):
		return fmt.Errorf("%s needs a client certificate: start this server's agent with --replication-tls-cert and --replication-tls-key", d.user)
	case requires == RequireSpecified:
		return fmt.Errorf("the certificate %s does not meet the REQUIRE clause of %s: compare it with SHOW CREATE USER", t.Cert, d.user)
	}
	return nil
}

// requirement returns the strictest ssl_type of the local replication accounts that have the agent's password. A group's
// servers have the same accounts.
func (s *Server) requirement(ctx context.Context) (string, error) {
	password, err := s.Cfg.ReplicationPassword()
	if err != nil {
		return "", err
	}
	c, err := s.WorkSession(ctx)
	if err != nil {
		return "", err
	}
	defer c.Close()
	return c.dialect.RequiredTLS(ctx, c, s.Cfg.ReplicationUser, password)
}

// CheckOffersTLS refuses a source to which an unverified replica would silently connect in clear text. Replication reports
// every other failure by itself.
func (s *Server) CheckOffersTLS(ctx context.Context, src Source, t *ReplicationTLS) error {
	if t == nil || !t.Enabled || t.Verify {
		return nil
	}
	r, err := s.DialSource(ctx, src.Host, src.Port)
	if err == nil {
		r.End()
	}
	if errors.Is(err, errNoTLS) {
		return &tlsError{address: src.Address(), fault: errNoTLS}
	}
	return nil
}

// Explained replaces a replica's error by its cause, if that cause is TLS or only looks like it.
func (s *Server) Explained(ctx context.Context, src Source, failure error) error {
	if !errors.Is(failure, ErrReplicationLogin) && !errors.Is(failure, ErrTLS) {
		return failure
	}
	r, err := s.DialSource(ctx, src.Host, src.Port)
	if err == nil {
		r.End()
	}
	if cause, ok := errors.AsType[*tlsError](err); ok {
		return &tlsError{address: cause.address, fault: cause.fault, answer: failure}
	}
	// A source that dies within the handshake gives the IO thread the same 2026 as a refused certificate can.
	if gone, ok := errors.AsType[*net.OpError](err); ok && gone.Op == "dial" && errors.Is(failure, ErrTLS) {
		return fmt.Errorf("%w: %w", ErrSourceUnreachable, err)
	}
	return failure
}
