package mysql

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"sync"
	"testing"

	driver "github.com/go-sql-driver/mysql"

	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// TestSplitRevokesAtAChangeOfUser: a change to the same user is a new login, so a REVOKE holds for it.
func TestSplitRevokesAtAChangeOfUser(t *testing.T) {
	t.Parallel()
	a, b := splitServers(t)
	onlyMariaDB(t, "an account with a native password")
	a.exec(t, "CREATE USER plain@'%' IDENTIFIED BY 'app-password'; GRANT SELECT, INSERT ON shop.* TO plain@'%'")
	p := splitProxy(t, a, b)
	p.dir.addUser(User{Name: plainUser, Password: testPassword, HostGroup: "main", ReadSplit: true})
	c := p.patientRaw(t, poolCaps)
	change := func() {
		proof := packet.NativeResponse(p.saltOf(c.id), testPassword)
		c.send(packet.ComChangeUser, fmt.Appendf(nil, "%s\x00%c%sshop\x00\x2d\x00%s\x00", plainUser, len(proof), proof, packet.PluginNative)...)
		if answer := c.packet(); answer[0] != packet.HeadOK {
			t.Fatalf("a change of user returns %q", answer)
		}
	}
	const read = "SELECT name FROM here"
	change()
	patiently(t, "the replica serves a read", func() bool { return c.value(read) == "replica" })
	a.exec(t, "REVOKE SELECT ON shop.* FROM plain@'%'")
	change()
	if r := c.query(read); r.err == nil {
		t.Errorf("an account without the privilege reads %q", r.rows)
	}
}

// TestSplitRevokesDuringLag: a connection keeps the privileges of its login, so none may log in before the replica has the REVOKE.
// The replica here applies it just after the first such login.
func TestSplitRevokesDuringLag(t *testing.T) {
	t.Parallel()
	a, b := splitServers(t)
	onlyMariaDB(t, "an account with a native password")
	a.exec(t, "CREATE USER plain@'%' IDENTIFIED BY 'app-password'; GRANT INSERT ON shop.* TO plain@'%'; GRANT SELECT ON shop.regs TO plain@'%'")
	for name, begin := range map[string]string{"read": "DO 0", "transaction": beginReadOnly} {
		t.Run(name, func(t *testing.T) {
			a.exec(t, "GRANT SELECT ON shop.* TO plain@'%'")
			locker, err := b.root.Conn(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			defer locker.Close()
			catchUp := sync.OnceFunc(func() {
				if _, err := locker.ExecContext(t.Context(), "UNLOCK TABLES"); err != nil {
					t.Error(err)
				}
			})
			p := splitProxy(t, a, b, func(cfg *Config) {
				cfg.Dialer.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
					nc, err := new(net.Dialer).DialContext(ctx, network, address)
					if err != nil || address != b.addr {
						return nc, err
					}
					return &watchedLogin{Conn: nc, answered: catchUp}, nil
				}
			})
			p.dir.addUser(User{Name: plainUser, Password: testPassword, HostGroup: "main", ReadSplit: true, SplitTransactions: true})
			onReplica(t, p.conn(t))
			mustExec(t, locker, "FLUSH TABLES WITH READ LOCK")
			a.exec(t, "REVOKE SELECT ON shop.* FROM plain@'%'")
			c := p.conn(t, func(cfg *driver.Config) { cfg.User = plainUser })
			mustExec(t, c, begin)
			rowsOf(t.Context(), c, readRegs)
			mustExec(t, c, "ROLLBACK")
			catchUp()
			p.routes(t, "", func() { rowsOf(t.Context(), c, readRegs) })
			wantIn(t, rowsOf(t.Context(), c, readHere), "Error 1142")
		})
	}
}

// watchedLogin calls answered when a server has answered a login of plainUser.
type watchedLogin struct {
	net.Conn
	answered func()
	sent     bool
}

func (c *watchedLogin) Write(p []byte) (int, error) {
	c.sent = c.sent || bytes.Contains(p, []byte(plainUser+"\x00"))
	return c.Conn.Write(p)
}

func (c *watchedLogin) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if c.sent {
		c.answered()
	}
	return n, err
}
