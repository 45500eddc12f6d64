package mysql

import (
	"crypto/tls"
	"errors"
	"testing"
	"time"

	"github.com/zerokeeper/zero/proxy/gate"
	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
)

func TestRequireSSLAppliesToClients(t *testing.T)      { requireSSLAppliesToClients(t) }
func TestMySQLRequireSSLAppliesToClients(t *testing.T) { requireSSLAppliesToClients(t) }

func requireSSLAppliesToClients(t *testing.T) {
	t.Parallel()
	a, _ := servers(t)
	const lax = "a REQUIRE SSL b"
	a.exec(t, "CREATE USER careful IDENTIFIED BY 'pw' REQUIRE SSL; CREATE USER '"+lax+"' IDENTIFIED BY 'pw'; GRANT SELECT ON shop.* TO careful, '"+lax+"'")
	t.Cleanup(func() { a.exec(t, "SET GLOBAL require_secure_transport=0; DROP USER careful, '"+lax+"'") })
	offer, _ := offersTLS(t)
	start := func(pool int) func(user string, client *tls.Config) error {
		p := newProxy(t, a.addr, offer)
		p.dir.setGroup(Group{Name: "main", Gate: p.gate, TLS: &tls.Config{RootCAs: serverCA}, EnforceRequireSSL: true, Pool: PoolLimits{Max: pool}})
		return func(user string, client *tls.Config) error {
			p.dir.addUser(User{Name: user, Password: "pw", HostGroup: "main"})
			return Dialer{}.probe(t.Context(), p.addr, backend.Login{User: user, Password: "pw", MaxPacket: 1 << 24, Collation: 45, TLS: client})
		}
	}
	for _, pool := range []int{0, 1} { // with 1, the second client gets the connection of the first
		logIn := start(pool)
		if err := logIn("careful", &tls.Config{}); err != nil {
			t.Errorf("pool %d, a client with TLS: %v", pool, err)
		}
		if err := logIn("careful", nil); !accessDenied(err) {
			t.Errorf("pool %d, a client without TLS: %v", pool, err)
		}
		if err := logIn(lax, nil); err != nil {
			t.Errorf("pool %d, an account that needs no TLS: %v", pool, err)
		}
	}
	checkLeavesNoTransaction(t, a)
	a.exec(t, "SET GLOBAL require_secure_transport=1")
	if err := start(0)(lax, nil); !accessDenied(err) {
		t.Errorf("under require_secure_transport: %v", err)
	}
}

// checkLeavesNoTransaction asks under the settings that a group's defaults may give a new session.
func checkLeavesNoTransaction(t *testing.T, server *mariadb) {
	login := accountOf(User{Name: "careful", Password: "pw"})
	login.TLS = &tls.Config{RootCAs: serverCA}
	nc, res, err := Dialer{Timeout: time.Minute}.dial(t.Context(), server.addr, login)
	if err != nil {
		t.Fatal(err)
	}
	b := backend.NewConn(nc, res, gate.Primary{}, time.Minute)
	defer b.Leave()
	set := errors.Join(b.Exec("SET autocommit=0, sql_select_limit=0, sql_mode='ANSI_QUOTES,NO_BACKSLASH_ESCAPES'", time.Minute),
		b.Exec("SET SESSION TRANSACTION READ ONLY", time.Minute))
	var demand string
	batch := b.NewBatch()
	askDemandOfTLS(batch, func(found string, refusal error) error {
		demand = found
		return refusal
	})
	err = batch.Run(time.Minute)
	outside := b.Exec("SET TRANSACTION ISOLATION LEVEL READ COMMITTED", time.Minute) // fails in a transaction
	if err := errors.Join(set, err, outside); err != nil || demand != "REQUIRE SSL" {
		t.Errorf("%q, %v", demand, err)
	}
}
