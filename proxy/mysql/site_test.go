package mysql

import (
	"crypto/tls"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	driver "github.com/go-sql-driver/mysql"
	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/auth"
	"github.com/zerokeeper/zero/transport/markers"
	"github.com/zerokeeper/zero/transport/site"
)

// become changes the role of the proxy's site.
func (p *testProxy) become(role string) {
	g, _ := p.dir.LookupGroup("main")
	g.Site.Role = role
	p.dir.setGroup(g)
	if !g.Site.Writes() {
		p.CloseDemoted("main", g.Site)
	}
}

func (p *testProxy) reopen(t *testing.T) {
	primary, _, _ := p.gate.Current()
	if err := p.gate.Open(primary, forever); err != nil {
		t.Fatal(err)
	}
}

func TestMySQLStandby(t *testing.T) { TestStandby(t) }

// R49: whatever its clients send, a standby logs nothing.
func TestStandby(t *testing.T) {
	t.Parallel()
	a, b := splitServers(t)
	a.exec(t, "CREATE USER boss IDENTIFIED BY 'boss'; GRANT ALL ON *.* TO boss; CREATE PROCEDURE shop.bump() SQL SECURITY INVOKER UPDATE shop.regs SET n=n+1")
	a.exec(t, strings.Join(markers.Statements("boss", "%"), ";"))
	p := splitProxy(t, a, b)
	p.dir.addUser(User{Name: "boss", Password: "boss", HostGroup: "main", Replay: true})
	g, _ := p.dir.LookupGroup("main")
	primary, _, _ := p.gate.Current()
	g.Confirmed = &Confirmed{}
	g.Confirmed.Follow(primary, api.Confirmed{Era: "first", Lossless: "whole"})
	p.dir.setGroup(g)

	idle, held := p.patientRaw(t, rawCaps), p.patientRaw(t, rawCaps)
	p.gate.Hold()
	held.send(packet.ComQuery, []byte("DELETE FROM shop.regs")...)
	patiently(t, "the write is held", func() bool { return p.Stats().Held == 1 })
	a.exec(t, "SET GLOBAL "+a.proc.Pick("read_only", "super_read_only")+"=1")
	before := a.gtids(t)
	p.become(api.SiteStandby)
	if e := held.result().err; e == nil || *e != *errStandby() {
		t.Errorf("the held write gets %v", e)
	}
	held.dropped()
	idle.dropped()
	p.reopen(t)

	app, boss := p.conn(t), p.conn(t, func(c *driver.Config) { c.User, c.Passwd = "boss", "boss" })
	onReplica(t, app)
	for _, opening := range []string{"DO 1", "BEGIN", "SET autocommit=0"} {
		mustExec(t, app, opening)
		_, err := app.ExecContext(t.Context(), "CALL bump()")
		wantError(t, err, packet.CodeReadOnly, "standby")
		one(t, app, "SELECT COUNT(*) FROM regs")
		mustExec(t, app, "COMMIT")

		mustExec(t, boss, opening)
		for _, write := range []string{"DELETE FROM regs", "UPDATE regs SET n=?", "DROP TABLE regs", "FLUSH PRIVILEGES"} {
			_, err := boss.ExecContext(t.Context(), write, []any{2}[:strings.Count(write, "?")]...)
			wantError(t, err, packet.CodeReadOnly, "standby")
		}
		mustExec(t, boss, "SELECT COUNT(*) INTO @n FROM regs") // at a main site, its COMMIT gets a marker
		mustExec(t, boss, "COMMIT")
	}
	for _, text := range []string{"SET autocommit=1", "CREATE TEMPORARY TABLE report (n INT)", "INSERT INTO report SELECT id FROM regs"} {
		mustExec(t, app, text)
		mustExec(t, boss, text)
	}
	if now := a.gtids(t); now != before || p.Stats().Retries != 0 {
		t.Errorf("the standby went from %s to %s, with %d retries", before, now, p.Stats().Retries)
	}

	a.exec(t, "SET GLOBAL read_only=0")
	p.become(api.SiteMain)
	mustExec(t, app, "UPDATE regs SET n=(SELECT COUNT(*) FROM report)")

	idle = p.patientRaw(t, rawCaps)
	p.become(api.SiteFrozen)
	idle.dropped()
	wantError(t, p.db(t).PingContext(t.Context()), packet.CodeReadOnly, "frozen")
}

func ownCertificate(t *testing.T, name string) func(*Config) {
	own, err := auth.Own(t.TempDir(), name, hclog.NewNullLogger())
	if err != nil {
		t.Fatal(err)
	}
	return func(c *Config) { c.TLS = &tls.Config{GetCertificate: own.Get} }
}

// issuedCertificate is from a CA, whose own certificate is in the file only if withCA is set.
func issuedCertificate(t *testing.T, withCA bool) func(*Config) {
	ca := testkit.Issue(t, testkit.CertificateConfig{Name: "a CA"})
	cert := testkit.Issue(t, testkit.CertificateConfig{Name: "db1", Issuer: ca}).Certificate
	if withCA {
		cert.Certificate = append(cert.Certificate, ca.Leaf.Raw)
	}
	return func(c *Config) { c.TLS = &tls.Config{Certificates: []tls.Certificate{cert}} }
}

func TestUnknownCAIsNotPinned(t *testing.T) {
	t.Parallel()
	if pinned := newProxy(t, "", issuedCertificate(t, false)).PinnedCertificates(); pinned != "" {
		t.Errorf("a server could not verify this: %s", pinned)
	}
}

func TestMySQLFeedToOtherSite(t *testing.T) { TestFeedToOtherSite(t) }

// b is the other site's primary. It reads by GTID on a named channel, and trusts only the proxies' own certificates.
func TestFeedToOtherSite(t *testing.T) {
	t.Parallel()
	a, b := servers(t)
	r, other := newFeedRig(t, a, b, issuedCertificate(t, true)), newProxy(t, "", ownCertificate(t, "db2"))
	r.dir.addUser(User{Name: site.User("main"), Password: "far", HostGroup: "main", BackendUser: testUser, BackendPassword: testPassword, ReadBinlog: true, RequireTLS: true})
	r.trust(a)
	a.exec(t, "CREATE TABLE shop.notes (note LONGBLOB)")

	_, port, _ := strings.Cut(r.addr, ":")
	channel, ca := b.proc.Pick(" '", " FOR CHANNEL '")+site.Channel+"'", filepath.Join(b.scalar(t, "SELECT @@datadir"), "source.pem")
	to := fmt.Sprintf(" TO MASTER_HOST='127.0.0.1', MASTER_PORT=%s, MASTER_USER='%s', MASTER_PASSWORD='far', MASTER_SSL=1, MASTER_SSL_CA='%s', "+
		"MASTER_SSL_VERIFY_SERVER_CERT=0, MASTER_CONNECT_RETRY=1, MASTER_HEARTBEAT_PERIOD=0.05, ", port, site.User("main"), ca)
	b.exec(t, b.proc.SQL(b.proc.Pick("CHANGE MASTER"+channel+to+"MASTER_USE_GTID=slave_pos", "CHANGE MASTER"+to+"SOURCE_AUTO_POSITION=1"+channel)))
	defer b.exec(t, b.proc.SQL("STOP SLAVE"+channel+"; RESET SLAVE"+b.proc.Pick(channel+" ALL", " ALL"+channel)))
	trust := func(certificates string) {
		b.exec(t, b.proc.SQL("STOP SLAVE"+channel))
		if err := os.WriteFile(ca, []byte(certificates), 0o644); err != nil {
			t.Fatal(err)
		}
		b.exec(t, b.proc.SQL("START SLAVE"+channel))
	}
	arrives := func(note string) (dumpThread string) {
		a.note(t, note)
		patiently(t, note, func() bool { return b.gtids(t) == a.gtids(t) })
		return a.scalar(t, "SELECT MAX(ID) FROM information_schema.PROCESSLIST WHERE COMMAND LIKE 'Binlog Dump%'")
	}
	trust(other.PinnedCertificates())
	patiently(t, "an unknown certificate is refused", func() bool {
		status, err := b.proc.Row(t.Context(), b.proc.Pick("SHOW ALL SLAVES STATUS", "SHOW REPLICA STATUS"+channel))
		return err == nil && strings.Contains(status["Last_IO_Error"], "SSL")
	})
	trust(other.SelfSigned() + r.PinnedCertificates())
	arrives("the first write")
	r.moveTo(t, a.addr)
	r.grant()
	dump := arrives("a write after a switch")

	watcher := r.conn(t, func(c *driver.Config) { c.User, c.Passwd, c.TLSConfig = site.User("main"), "far", "skip-verify" })
	r.changesRole.Store(true)
	r.gate.Hold()
	r.gate.ExpectFence(true)
	r.grant()
	arrives("the last write before a demotion")
	r.become(api.SiteStandby)
	one(t, watcher, "SELECT @@read_only")
	r.reopen(t)
	if now := arrives("a transaction of the standby"); now != dump {
		t.Errorf("the dump thread went from %s to %s", dump, now)
	}

	// The site that has yielded can ask before this one has its last transaction.
	ahead := r.reader(t).after(a.proc.Pick("7-1-1,", "00000000-0000-0000-0000-000000000007:1,") + a.gtids(t))
	arrives("meanwhile")
	a.exec(t, a.proc.Pick("SET STATEMENT gtid_domain_id=7 FOR INSERT INTO shop.notes VALUES ('late')",
		"SET gtid_next='00000000-0000-0000-0000-000000000007:1'; BEGIN; COMMIT; SET gtid_next=AUTOMATIC"))
	ahead.gets("meanwhile")
}

func TestMySQLStalledReader(t *testing.T) { TestStalledReader(t) }

// A reader that takes nothing holds up no commit, drain, fence or shutdown.
func TestStalledReader(t *testing.T) {
	if testing.Short() {
		t.Skip("runs without -short")
	}
	t.Parallel()
	a, b := servers(t)
	r := newFeedRig(t, a, b, func(c *Config) { c.WriteTimeout = time.Hour })
	r.trust(a)
	a.exec(t, "CREATE TABLE shop.notes (note LONGBLOB)")
	r.reader(t).after(a.gtids(t)).gets(".0000")
	for range 16 { // more than the sockets hold
		a.exec(t, "SET binlog_format=ROW; INSERT INTO shop.notes VALUES (REPEAT('x',4<<20))")
	}
	a.exec(t, "FLUSH BINARY LOGS; SET GLOBAL read_only=1")
	if r.gate.InFlight() != 0 {
		t.Error("the reader has a ticket")
	}
	asked := time.Now()
	a.exec(t, "SHUTDOWN")
	patiently(t, "the server ends", func() bool { return !a.proc.Running() })
	t.Logf("the shutdown took %v", time.Since(asked))
	if err := a.proc.Start(t.Context()); err != nil {
		t.Error(err)
	}
}
