package monitor

import (
	"crypto/tls"
	"path/filepath"
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/transport/auth"
)

func TestTLSChecksIssuerAndSubject(t *testing.T) {
	trusted, foreign := filepath.Join(t.TempDir(), "a.pem"), filepath.Join(t.TempDir(), "b.pem")
	cert, err := auth.Pinned(trusted)
	must(t, err)
	_, err = auth.Pinned(foreign)
	must(t, err)
	server := &tls.Config{Certificates: []tls.Certificate{cert}, InsecureSkipVerify: true}
	for _, c := range []struct {
		name, ca, subject string
		accepted          bool
	}{
		{"right", trusted, cert.Leaf.Subject.String(), true},
		{"other subject", trusted, "CN=agent", false},
		{"other CA", foreign, cert.Leaf.Subject.String(), false},
	} {
		proxy, err := LoadTLS(c.ca, foreign, foreign, c.subject, hclog.NewNullLogger())
		must(t, err)
		same(t, c.name+", active", shakeHands(t, proxy, server), c.accepted)
		same(t, c.name+", passive", shakeHands(t, server, proxy), c.accepted)
	}
}

func shakeHands(t *testing.T, client, server *tls.Config) bool {
	ln, dialed := listen(t), make(chan *tls.Conn)
	go func() {
		conn, _ := tls.Dial("tcp", ln.Addr().String(), client) // nil after an error
		dialed <- conn
	}()
	accepted, err := ln.Accept()
	must(t, err)
	defer accepted.Close()
	err = tls.Server(accepted, server).Handshake()
	conn := <-dialed
	if conn != nil {
		conn.Close()
	}
	return err == nil && conn != nil
}
