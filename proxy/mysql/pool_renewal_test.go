package mysql

import (
	"context"
	"net"
	"sync/atomic"
	"testing"
)

// tallyConn counts the writes to a server.
type tallyConn struct {
	net.Conn
	writes *atomic.Int64
}

func (c tallyConn) Write(p []byte) (int, error) {
	c.writes.Add(1)
	return c.Conn.Write(p)
}

// TestRenewalInOneRoundTrip: once MariaDB has repeated its challenge, a pooled login is one write. An account whose
// plugin has changed meanwhile gets a new connection, and its changing challenges are awaited.
func TestRenewalInOneRoundTrip(t *testing.T) {
	t.Parallel()
	a, _ := servers(t)
	a.exec(t, "CREATE USER plain@'%' IDENTIFIED BY 'app-password'")
	t.Cleanup(func() { a.exec(t, "DROP USER plain@'%'") })
	var writes atomic.Int64
	p := newProxy(t, a.addr, unhurried, func(cfg *Config) {
		cfg.Dialer.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
			nc, err := new(net.Dialer).DialContext(ctx, network, address)
			return tallyConn{nc, &writes}, err
		}
	}).pooled(PoolLimits{Max: 1})
	p.dir.addUser(User{Name: plainUser, Password: testPassword, HostGroup: "main"})
	// visit returns the writes of a client that only logs in. Such a client gives its connection back without a question.
	visit := func() int64 {
		before := writes.Load()
		c, _ := logInWith(t, p.addr)
		p.leave(c)
		return writes.Load() - before
	}
	visit()
	if second, third, fourth := visit(), visit(), visit(); second != 3 || third != 1 || fourth != 1 || p.pool(a).Opened != 1 {
		t.Errorf("renewals of %d, %d and %d writes, want 3, 1 and 1; %+v", second, third, fourth, p.pool(a))
	}
	a.exec(t, "ALTER USER plain@'%' IDENTIFIED VIA ed25519 USING PASSWORD('app-password')")
	visit()
	if second, third := visit(), visit(); second != 3 || third != 3 {
		t.Errorf("ed25519: renewals of %d and %d writes, want 3 each", second, third)
	}
	c, _ := logInWith(t, p.addr)
	if got := c.value("SELECT CURRENT_USER()"); got != "plain@%" {
		t.Errorf("the session belongs to %s", got)
	}
}
