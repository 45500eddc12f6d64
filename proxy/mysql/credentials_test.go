package mysql

import (
	"context"
	"crypto/tls"
	"database/sql"
	"errors"
	"net"
	"strings"
	"testing"
	"time"

	driver "github.com/go-sql-driver/mysql"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// as logs in as a user, from an address of the loopback network.
func as(user, password, from string) func(*driver.Config) {
	return func(c *driver.Config) {
		c.User, c.Passwd = user, password
		c.DialFunc = func(ctx context.Context, network, address string) (net.Conn, error) {
			return (&net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(from)}}).DialContext(ctx, network, address)
		}
	}
}

func loginError(t *testing.T, db *sql.DB) error {
	_, err := db.ExecContext(t.Context(), "DO 1")
	return err
}

func TestServersSeeTheClientsAddress(t *testing.T) {
	a, _ := servers(t)
	a.exec(t, "CREATE USER report@'127.0.0.1' IDENTIFIED BY 'pw', report@'127.0.0.2' IDENTIFIED BY 'pw'")
	a.exec(t, "GRANT SELECT ON shop.* TO report@'127.0.0.1', report@'127.0.0.2'")
	t.Cleanup(func() {
		a.exec(t, "DROP USER report@'127.0.0.1', report@'127.0.0.2'")
		a.exec(t, "SET GLOBAL proxy_protocol_networks=''")
	})
	p, report := newProxy(t, a.addr), User{Name: "report", Password: "pw", HostGroup: "main"}
	p.dir.addUser(report)
	for _, encrypted := range []*tls.Config{nil, {RootCAs: serverCA}} {
		p.dir.setGroup(Group{Name: "main", Gate: p.gate, ClientAddress: true, TLS: encrypted, Pool: PoolLimits{Max: 5}})
		probe := Dialer{ClientAddress: true, TLS: encrypted, Timeout: time.Minute}
		a.exec(t, "SET GLOBAL proxy_protocol_networks=''")
		wantError(t, loginError(t, p.db(t, as("report", "pw", "127.0.0.4"))), backend.CodeHostRefused, "proxy_protocol_networks")
		if err := probe.Probe(t.Context(), a.addr, testUser, testPassword); !errors.Is(err, backend.ErrHeaderRefused) {
			t.Errorf("a probe whose header is refused: %v", err)
		}
		a.exec(t, "SET GLOBAL proxy_protocol_networks='127.0.0.1'")
		for _, from := range []string{"127.0.0.2", "127.0.0.1", "127.0.0.2"} { // the pool must not pass a connection to another address
			db := p.db(t, as("report", "pw", from))
			if got := one(t, db, "SELECT CURRENT_USER()"); got != "report@"+from {
				t.Errorf("the client at %s is %s", from, got)
			}
			db.Close()
		}
		wantError(t, loginError(t, p.db(t, as("report", "pw", "127.0.0.3"))), 1045, "127.0.0.3")
		if err := errors.Join(probe.Probe(t.Context(), a.addr, testUser, testPassword), probe.ProbeUser(t.Context(), a.addr, report, p.Visit("report"))); err != nil {
			t.Error(err)
		}
	}
}

func TestNetworksOfAUser(t *testing.T) {
	a, _ := servers(t)
	p := newProxy(t, a.addr)
	app := User{Name: testUser, Password: testPassword, HostGroup: "main", Networks: "127.0.0.1/32,127.0.0.2/32"}
	p.dir.addUser(app)
	wantError(t, loginError(t, p.db(t, as(testUser, testPassword, "127.0.0.3"))), 1045, "Access denied")

	// COM_CHANGE_USER is a login too.
	p.dir.addUser(User{Name: "far", Password: "pw", HostGroup: "main", Networks: "10.0.0.0/8", BackendUser: testUser, BackendPassword: testPassword})
	c := raw(t, p.addr, 0)
	c.send(packet.ComChangeUser, packet.AppendChangeUser(nil, packet.HandshakeResponse{Caps: packet.CapProtocol41 | packet.CapSecureConn | packet.CapPluginAuth, User: "far", Collation: 45})[1:]...)
	if _, err := (&backend.Authentication{Password: "pw"}).Run(&c.l); !accessDenied(err) {
		t.Errorf("COM_CHANGE_USER to a user of another network: %v", err)
	}

	stays, goes := p.conn(t), p.conn(t, as(testUser, testPassword, "127.0.0.2"))
	app.Networks = "127.0.0.1/32"
	p.dir.addUser(app)
	if n := p.CloseStrangers(); n != 1 {
		t.Errorf("%d sessions were closed", n)
	}
	mustExec(t, stays, "DO 1")
	if _, err := goes.ExecContext(t.Context(), "DO 1"); err == nil {
		t.Error("the session outside the networks goes on")
	}
}

// TestTwoPasswords: clients use either password, whichever one the server has. Hashes do the same.
func TestTwoPasswords(t *testing.T) {
	a, _ := servers(t)
	a.exec(t, "CREATE USER two@'%' IDENTIFIED BY 'old'")
	a.exec(t, "GRANT SELECT ON shop.* TO two@'%'")
	t.Cleanup(func() { a.exec(t, "DROP USER two@'%'") })
	for _, user := range []User{
		{Password: "old", SecondPassword: "new"},
		{Password: a.scalar(t, "SELECT PASSWORD('old')"), SecondPassword: a.scalar(t, "SELECT PASSWORD('new')"), Hashed: true},
	} {
		p := newProxy(t, a.addr)
		user.Name, user.HostGroup = "two", "main"
		p.dir.addUser(user)
		if err := (Dialer{}).ProbeUser(t.Context(), a.addr, user, p.Visit("two")); user.Hashed != errors.Is(err, ErrUntested) {
			t.Errorf("a test login before the first client: %v", err)
		}
		for _, onServer := range []string{"old", "new"} {
			a.exec(t, "ALTER USER two@'%' IDENTIFIED BY '"+onServer+"'")
			for _, password := range []string{"old", "new", "old"} {
				if err := loginError(t, p.db(t, as("two", password, "127.0.0.1"))); err != nil {
					t.Errorf("hashed: %v; server has %s, client has %s: %v", user.Hashed, onServer, password, err)
				}
			}
		}
		for _, wrong := range []string{"other", "", a.scalar(t, "SELECT PASSWORD('new')")} {
			wantError(t, loginError(t, p.db(t, as("two", wrong, "127.0.0.1"))), 1045, "Access denied")
		}
		if err := (Dialer{Timeout: time.Minute}).ProbeUser(t.Context(), a.addr, user, p.Visit("two")); err != nil || p.Visit("two").Refusals != 0 {
			t.Errorf("a test login: %v; %v", err, p.Visit("two"))
		}
	}
}

// TestMySQLTakesNoClientAddress: a MySQL server in a group of MariaDB gets no header, and its probe says why.
func TestMySQLTakesNoClientAddress(t *testing.T) {
	a, _ := servers(t)
	err := Dialer{ClientAddress: true, Timeout: time.Minute}.Probe(t.Context(), a.addr, testUser, testPassword)
	if !Refused(err) || !strings.Contains(err.Error(), "not MariaDB") {
		t.Error(err)
	}
}
