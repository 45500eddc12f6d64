package backend

import (
	"bytes"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha1"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"net"
	"testing"

	"github.com/zerokeeper/zero/proxy/mysql/internal/link"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

const testPassword = "secret"

// sha2Server is the server's side of caching_sha2_password at an account that it has not in memory.
func sha2Server(t *testing.T, l *link.Link, key *rsa.PrivateKey, salt []byte) {
	read := func() []byte {
		p, _, err := l.ReadPayload(1 << 12)
		if err != nil {
			return nil // the proxy gave up
		}
		return p
	}
	say := func(p ...byte) { _ = l.Write(packet.AppendPacket(nil, 0, p)) }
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
		login Authentication
		want  error
	}{
		"with the server's key":    {Authentication{}, nil},
		"over TLS":                 {Authentication{certificate: []byte("x"), trusted: true}, nil},
		"over TLS to who knows it": {Authentication{certificate: []byte("x")}, ErrUntrusted},
	} {
		t.Run(name, func(t *testing.T) {
			near, far := net.Pipe()
			done := make(chan struct{})
			go func() {
				defer close(done)
				sha2Server(t, &link.Link{Net: far}, key, packet.NewSalt())
			}()
			tt.login.Password = testPassword
			status, err := tt.login.Run(&link.Link{Net: near})
			near.Close()
			<-done
			if !errors.Is(err, tt.want) || err == nil && status != packet.StatusAutocommit {
				t.Errorf("status %#x, %v, want %v", status, err, tt.want)
			}
		})
	}
}
