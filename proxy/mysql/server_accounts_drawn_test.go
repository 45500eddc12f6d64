package mysql

import (
	"crypto/tls"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

var (
	drawnHosts = []string{"%", "%", "%", "127.%", "127.1.%", "127.1.0.%", "127.2.%", "127.1._._", "%.7", "127.%.5", "127.1.0.9", proxyHost,
		"127.1.0.0/255.255.255.0", "127.0.0.0/255.0.0.0", "127.1.0.0/16", "127.1.1.1/24", "localhost", "web.example"}
	drawnOptions = []string{"ACCOUNT LOCK", "PASSWORD EXPIRE", "REQUIRE SSL", "REQUIRE X509", "WITH MAX_USER_CONNECTIONS 50"}
	drawnGrants  = []string{"SELECT ON one.*", "INSERT ON one.*", "SELECT ON `t%`.*", "SELECT ON two.t", "SELECT (a) ON two.t", "SELECT ON *.*", "reader", "deputy"}
	drawnClients = []string{proxyHost, "127.1.0.9", "127.1.1.7", "127.2.0.5"}
	// drawnRights show what a session may do. The last needs an administrator's role.
	drawnRights = []string{"DO (SELECT a FROM one.t)", "DO (SELECT a FROM two.t)", "DO (SELECT b FROM two.t)", "INSERT one.t SELECT 1, 1 FROM DUAL WHERE 0",
		"DO (SELECT COUNT(*) FROM mysql.db)", "SET ROLE reader", "SET ROLE deputy"}
)

// drawAccounts returns the statements for the accounts of a user. plain: it is one ordinary account.
func drawAccounts(r *rand.Rand, s *testkit.Server, user string, plugins []string) (statements []string, plain bool) {
	pick := func(from []string) string { return from[r.IntN(len(from))] }
	seldom := func(usual string, others ...string) string {
		if r.IntN(5) > 0 {
			return usual
		}
		return pick(others)
	}
	hosts, usualGrant, usualPlugin := map[string]bool{}, pick(drawnGrants), pick(plugins)
	for range 1 + r.IntN(4) {
		host := pick(drawnHosts)
		if hosts[host] {
			continue
		}
		hosts[host] = true
		account := fmt.Sprintf("'%s'@'%s'", user, host)
		password, option, grant := seldom("first", "second", ""), seldom("", drawnOptions...), seldom(usualGrant, drawnGrants...)
		statements = append(statements, fmt.Sprintf("CREATE USER %s IDENTIFIED %s BY '%s' %s", account, seldom(usualPlugin, plugins...), password, option),
			"GRANT "+grant+" TO "+account)
		if grant == "reader" && r.IntN(2) == 0 {
			statements = append(statements, "SET DEFAULT ROLE reader "+s.Pick("FOR ", "TO ")+account)
		}
		if password == "first" && r.IntN(5) == 0 {
			statements = append(statements, "ALTER USER "+account+" IDENTIFIED "+s.Pick(
				"VIA mysql_native_password USING PASSWORD('first') OR mysql_native_password USING PASSWORD('second')", "BY 'second' RETAIN CURRENT PASSWORD"))
		}
		plain = len(hosts) == 1 && grant != "deputy"
	}
	return statements, plain
}

// rightsAt logs in, and returns the errors of drawnRights.
func rightsAt(t *testing.T, address, from string, login backend.Login) (account, rights string, _ error) {
	b, err := logInFrom(t, address, from, login)
	if err != nil {
		return "", "", err
	}
	defer b.Leave()
	row, err := b.QueryRow("SELECT CURRENT_USER()", 1, time.Minute)
	if err != nil {
		return "", "", err
	}
	for _, statement := range drawnRights {
		rights += fmt.Sprint(" ", codeOf(b.Exec(statement, time.Minute)))
	}
	return string(row[0]), rights, nil
}

// withoutWrites turns an answer of rightsAt into that of the reader port.
func withoutWrites(rights string) string {
	codes := strings.Split(rights, " ")
	if insert := 1 + slices.IndexFunc(drawnRights, func(s string) bool { return strings.HasPrefix(s, "INSERT") }); insert < len(codes) {
		codes[insert] = fmt.Sprint(packet.CodeReadOnly)
	}
	return strings.Join(codes, " ")
}

func TestDrawnAccounts(t *testing.T)      { compareDrawnAccounts(t) }
func TestMySQLDrawnAccounts(t *testing.T) { compareDrawnAccounts(t) }

// compareDrawnAccounts holds each login through a proxy against a direct one from the same address (R47).
func compareDrawnAccounts(t *testing.T) {
	t.Parallel()
	cert, file := testkit.Issue(t, testkit.CertificateConfig{}), filepath.Join(t.TempDir(), "server.pem")
	if err := cert.Write(file, file); err != nil {
		t.Fatal(err)
	}
	server := testkit.StartServer(t, testkit.ServerConfig{Programs: poolOf(t).Config.Programs, Args: []string{"--skip-name-resolve", "--skip-log-bin",
		"--ssl-cert=" + file, "--ssl-key=" + file, "--loose-mysql-native-password=ON", "--loose-proxy-protocol-networks=" + proxyHost}})
	a := &mariadb{addr: server.Addr(), proc: server, root: server.DB()}
	a.exec(t, `CREATE DATABASE one; CREATE DATABASE two; CREATE TABLE one.t (a INT, b INT); CREATE TABLE two.t (a INT, b INT); CREATE ROLE reader, deputy, chief;
		GRANT SELECT ON two.* TO reader; GRANT chief TO deputy; GRANT `+server.Pick("READ_ONLY ADMIN", "CONNECTION_ADMIN")+" ON *.* TO chief")
	encrypted := &tls.Config{RootCAs: cert.Pool()}
	p := newProxy(t, a.addr, ownedBy(t, a), func(c *Config) {
		c.TLS = &tls.Config{Certificates: cert.Chain()}
		c.MaxConnections = 1 // a full proxy delays no refusal
	})
	readers, plugins := p.readerPort(t), []string{""}
	if onMySQL(t) && a.scalar(t, "SELECT COUNT(*) FROM information_schema.PLUGINS WHERE PLUGIN_NAME = 'mysql_native_password'") == "1" {
		plugins = append(plugins, "WITH mysql_native_password")
	}
	r, users := rand.New(rand.NewPCG(testkit.Seed(), 0)), 300
	if testing.Short() {
		users = 25
	}
	seen := map[string]int{}
	for n := range users {
		user := fmt.Sprint("u", n)
		statements, plain := drawAccounts(r, server, user, plugins)
		anonymous := fmt.Sprintf("''@'%s'", []string{"%", "127.2.%", "127.1.0.9"}[r.IntN(3)])
		if r.IntN(6) == 0 {
			statements, plain = append(statements, "CREATE USER "+anonymous+" IDENTIFIED BY 'second'", "GRANT SELECT ON two.* TO "+anonymous), false
		}
		a.exec(t, strings.Join(statements, ";"))
		g, _ := p.dir.LookupGroup("main")
		g.TLS, g.Pool.Max, g.ClientAddress = encrypted, 4*r.IntN(2), r.IntN(4) == 0 && !onMySQL(t)
		p.dir.setGroup(g)
		for _, from := range drawnClients {
			for _, password := range []string{"first", []string{"second", "", "wrong"}[r.IntN(3)]} {
				login := backend.Login{User: user, Password: password, TLS: []*tls.Config{nil, encrypted}[r.IntN(2)]}
				port := []string{p.addr, readers}[r.IntN(2)]
				_, got, refusal := rightsAt(t, port, from, login)
				account, want, direct := rightsAt(t, a.addr, from, login)
				if port == readers {
					want = withoutWrites(want)
				}
				p.waitSessions(t.Context())
				terse, fault := refusal != nil && strings.Contains(refusal.Error(), "(using password"), ""
				switch {
				case refusal == nil && (direct != nil || got != want):
					fault = "the proxy gives other rights"
				case refusal == nil && (strings.HasSuffix(got, " 0") || strings.HasPrefix(account, "@")):
					fault = "an administrator or an anonymous account is let in"
				case refusal == nil:
					seen["admitted"]++
				case password == "wrong" && !terse:
					fault = "a wrong password learns a cause"
				case direct != nil || strings.HasPrefix(account, "@"):
					seen["refused by both"]++
				case terse:
					fault = "zero's own refusal has no cause"
				default:
					seen["refused by zero"]++
					if _, _, err := rightsAt(t, a.addr, proxyHost, login); plain && (err == nil || g.ClientAddress) {
						fault = "an ordinary account is refused"
					}
				}
				if fault != "" {
					t.Errorf("ZERO_SEED=%d: %s: password %q from %s, TLS %v, client_address %v, reader port %v\nproxy: %s %v\ndirect: %s %s %v\n%s", testkit.Seed(),
						fault, password, from, login.TLS != nil, g.ClientAddress, port == readers, got, refusal, account, want, direct, strings.Join(statements, "\n"))
				}
			}
		}
		a.exec(t, "DROP USER IF EXISTS "+anonymous)
	}
	t.Log(seen)
	if seen["admitted"] < users/2 || seen["refused by both"] == 0 {
		t.Error("the drawn logins prove too little")
	}
}
