package mysql

import (
	"bytes"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha1"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"net"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// TestLoginToServers: with each plugin, with TLS and without, on a real server.
func TestLoginToServers(t *testing.T) {
	t.Parallel()
	a, _ := servers(t)
	a.exec(t, `SET sql_log_bin=0; CREATE USER signs@'%' IDENTIFIED VIA ed25519 USING PASSWORD('a longer password, with ümlaut');
		CREATE USER encrypts@'%' IDENTIFIED BY 'x' REQUIRE SSL; SET sql_log_bin=1`)
	t.Cleanup(func() { a.exec(t, "SET sql_log_bin=0; DROP USER signs@'%', encrypts@'%'; SET sql_log_bin=1") })
	trusting, strangers := &tls.Config{RootCAs: serverCA}, &tls.Config{RootCAs: x509.NewCertPool()}
	for name, tt := range map[string]struct {
		user, password string
		tls            *tls.Config
		want           string // of the error
	}{
		"native":                {testUser, testPassword, nil, ""},
		"native over TLS":       {testUser, testPassword, trusting, ""},
		"ed25519":               {"signs", "a longer password, with ümlaut", nil, ""},
		"ed25519 over TLS":      {"signs", "a longer password, with ümlaut", trusting, ""},
		"ed25519, wrong":        {"signs", "a longer password", nil, "Access denied"},
		"needs TLS":             {"encrypts", "x", trusting, ""},
		"needs TLS, has none":   {"encrypts", "x", nil, "Access denied"},
		"another CA":            {testUser, testPassword, strangers, "certificate"},
		"a server without CA":   {testUser, testPassword, &tls.Config{}, "did not prove the certificate"}, // MariaDB 10.11 cannot
		"no password, no proof": {testUser, "", &tls.Config{}, "Access denied"},
	} {
		t.Run(name, func(t *testing.T) {
			err := Dialer{TLS: tt.tls}.Probe(t.Context(), a.addr, tt.user, tt.password)
			if (err == nil) != (tt.want == "") || err != nil && !strings.Contains(err.Error(), tt.want) {
				t.Errorf("%v, want %q", err, tt.want)
			}
		})
	}
}

// sha2Server is the server's side of caching_sha2_password at an account that it has not in memory.
func sha2Server(t *testing.T, l *link, key *rsa.PrivateKey, salt []byte) {
	read := func() []byte {
		p, _, err := l.readPayload(1 << 12)
		if err != nil {
			return nil // the proxy gave up
		}
		return p
	}
	say := func(p ...byte) { _ = l.write(packet.AppendPacket(nil, 0, p)) }
	say(packet.AppendAuthSwitch(nil, packet.AuthSwitch{Plugin: packet.PluginCachingSHA2, Salt: salt})...)
	if !packet.VerifyCachingSHA2(salt, read(), testPassword) {
		t.Error("the answer to the challenge is wrong")
	}
	say(packet.HeadAuthMore, packet.SHA2Full)
	got := read()
	if bytes.Equal(got, []byte{packet.SHA2RequestKey}) {
		der, err := x509.MarshalPKIXPublicKey(&key.PublicKey)
		if err != nil {
			t.Error(err)
		}
		say(append([]byte{packet.HeadAuthMore}, pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: der})...)...)
		if got, err = rsa.DecryptOAEP(sha1.New(), nil, key, read(), nil); err != nil {
			t.Error(err)
		}
		for i := range got {
			got[i] ^= salt[i%len(salt)]
		}
	}
	if got != nil && string(got) != testPassword+"\x00" {
		t.Errorf("the server was told %q", got)
	}
	say(packet.AppendOK(nil, packet.StatusAutocommit)...)
}

// TestPasswordItself: a server of MySQL 8 and later that has just been started wants the password itself. It goes
// through TLS to a server that is trusted, or encrypted with the server's key, and never else.
func TestPasswordItself(t *testing.T) {
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		t.Fatal(err)
	}
	for name, tt := range map[string]struct {
		login authentication
		want  error
	}{
		"with the server's key":    {authentication{}, nil},
		"over TLS":                 {authentication{certificate: []byte("x"), trusted: true}, nil},
		"over TLS to who knows it": {authentication{certificate: []byte("x")}, errUntrusted},
	} {
		t.Run(name, func(t *testing.T) {
			near, far := net.Pipe()
			done := make(chan struct{})
			go func() {
				defer close(done)
				sha2Server(t, &link{nc: far}, key, packet.NewSalt())
			}()
			tt.login.password = testPassword
			status, err := tt.login.run(&link{nc: near})
			near.Close()
			<-done
			if !errors.Is(err, tt.want) || err == nil && status != packet.StatusAutocommit {
				t.Errorf("status %#x, %v, want %v", status, err, tt.want)
			}
		})
	}
}
