package mysql

import (
	"crypto/tls"
	"sync/atomic"
	"testing"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
)

func TestMySQLServerResumesTLS(t *testing.T) { TestServerResumesTLS(t) }

// A resumed session shows no certificate, which the end of a login still needs.
func TestServerResumesTLS(t *testing.T) {
	t.Parallel()
	a, _ := servers(t)
	var resumed atomic.Bool
	login := backend.Login{User: testUser, Password: testPassword, MaxPacket: 1 << 24, Collation: 45, TLS: &tls.Config{
		RootCAs: serverCA, ClientSessionCache: tls.NewLRUClientSessionCache(0),
		VerifyConnection: func(s tls.ConnectionState) error { resumed.Store(s.DidResume); return nil },
	}}
	for n := range 3 {
		if err := (Dialer{}).probe(t.Context(), a.addr, login); err != nil || resumed.Load() != (n > 0) {
			t.Errorf("login %d: %v, resumed: %v", n+1, err, resumed.Load())
		}
	}
}
