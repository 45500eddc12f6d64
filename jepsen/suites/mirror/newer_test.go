package mirror

import (
	"context"
	"crypto/tls"
	"errors"
	"math"
	"net"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/proxy/gate"
	"github.com/zerokeeper/zero/proxy/mysql"
	"github.com/zerokeeper/zero/transport/auth"
)

// TestNewerServers puts the proxy's MySQL server in front of MySQL 9 and MariaDB 11.8. No agent manages these servers.
func TestNewerServers(t *testing.T) {
	if os.Getenv("ZERO_MIRROR") != "all" {
		t.Skip("these servers come from other suites of Debian: make mirror FULL=1")
	}
	t.Run("MySQL 9", func(t *testing.T) {
		server, options := newerServer(t, "sid", "usr/sbin/mysqld")
		n := startNewer(t, "sid", testkit.Programs{
			Install: slices.Concat(server, []string{"--no-defaults", "--initialize-insecure"}, options), Server: server, Options: append(options, "--mysqlx=0"),
		}, "INSTALL COMPONENT 'file://component_query_attributes'")
		port := n.proxy(nil) // the account's first login: the proxy needs the server's RSA key
		for _, option := range []string{"--batch", "--ssl-mode=DISABLED", "--compression-algorithms=zstd", "--compression-algorithms=zlib"} {
			const script = "SET @a = CONCAT('x', 1);\nquery_attributes trace abc\nSELECT @a, mysql_query_attribute_string('trace');\n"
			if got := n.client("usr/bin/mysql", port, script, option, "--commands"); got != "x1\tabc\n" {
				t.Errorf("mysql %s: %q", option, got)
			}
		}
		python := func(port string) string {
			return n.run("", "env", "PYTHONPATH="+absolute(filepath.Join(cache, "sid/usr/lib/python3/dist-packages")),
				"/usr/bin/python3", script("python/attributes.py"), port, newerUser, newerPassword)
		}
		if got, want := python(port), python(n.port); got != want || strings.Count(want, "traced") != 4 {
			t.Errorf("Connector/Python got\n%sand from the server itself\n%s", got, want)
		}
	})
	t.Run("MariaDB 11.8", func(t *testing.T) {
		server, options := newerServer(t, "trixie", "usr/sbin/mariadbd")
		n := startNewer(t, "trixie", testkit.Programs{Install: testkit.MariaDB().Install, Server: server, Options: options})
		port := n.proxy(&tls.Config{}) // no CA: the server proves its certificate with the password
		if got := n.client("usr/bin/mariadb", port, "SHOW STATUS LIKE 'Ssl_version'"); !strings.Contains(got, "TLSv1.3") {
			t.Errorf("the connection between proxy and server: %q", got)
		}
	})
}

const newerUser, newerPassword = "app", "app-password"

// newer is a server from another suite of Debian. It is also the proxy's directory, with one user and one host group.
type newer struct {
	t           *testing.T
	fleet       *fleet.Fleet
	suite, port string
	group       mysql.Group
}

// newerServer returns the command and the options that run a server from the directory where its suite is unpacked.
func newerServer(t *testing.T, suite, program string) (command, options []string) {
	me, err := user.Current()
	if err != nil {
		t.Fatal(err)
	}
	return foreign(suite, program), []string{"--user=" + me.Username, "--basedir=" + absolute(filepath.Join(cache, suite, "usr")), "--secure-file-priv="}
}

// startNewer starts a server with the application's account, and runs further statements.
func startNewer(t *testing.T, suite string, programs testkit.Programs, statements ...string) *newer {
	fleet.Reserve(t, fleet.Standard)
	server := testkit.StartServer(t, testkit.ServerConfig{Programs: programs})
	n := &newer{t: t, fleet: fleet.ForTest(t, fleet.Options{}), suite: suite, port: strconv.Itoa(server.Port())}
	n.must(server.Exec(t.Context(), append(statements, "CREATE USER "+newerUser+" IDENTIFIED BY '"+newerPassword+"'")...))
	return n
}

func (n *newer) must(err error) {
	n.t.Helper()
	if err != nil {
		n.t.Fatal(err)
	}
}

func (n *newer) run(input string, command ...string) string {
	n.t.Helper()
	result, err := n.fleet.RunInput(n.t.Context(), input, command[0], command[1:]...)
	if err != nil || result.Code != 0 {
		n.t.Fatalf("%v: exit %d, %v\n%s", command, result.Code, err, result.Stderr)
	}
	return result.Stdout
}

func (n *newer) client(program, port, input string, options ...string) string {
	n.t.Helper()
	login := []string{"--no-defaults", "-N", "-h127.0.0.1", "-P" + port, "-u" + newerUser, "-p" + newerPassword}
	return n.run(input, slices.Concat(foreign(n.suite, program), login, options)...)
}

// proxy starts a proxy in front of the server and returns the proxy's port.
func (n *newer) proxy(toServer *tls.Config) string {
	address := "127.0.0.1:" + n.port
	var greeting mysql.ServerGreeting
	n.must(mysql.Dialer{TLS: toServer, Greeted: func(g mysql.ServerGreeting) { greeting = g }}.Probe(n.t.Context(), address, newerUser, newerPassword))
	g, err := gate.New("main", gate.Config{})
	n.must(err)
	n.must(g.Open(gate.Primary{Address: address, Generation: 1}, math.MaxInt64))
	n.group = mysql.Group{Name: "main", Gate: g, TLS: toServer}
	own, err := auth.Own(n.t.TempDir(), "proxy", hclog.NewNullLogger())
	n.must(err)
	server, err := mysql.New(mysql.Config{Directory: n, TLS: &tls.Config{GetCertificate: own.Get}, Greeting: func() mysql.ServerGreeting { return greeting }})
	n.must(err)
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	n.must(err)
	served := make(chan error, 1)
	go func() { served <- server.Serve(context.Background(), ln) }()
	n.t.Cleanup(func() {
		n.must(server.Shutdown(context.Background()))
		if err := <-served; !errors.Is(err, mysql.ErrServerClosed) {
			n.t.Error(err)
		}
	})
	return strconv.Itoa(ln.Addr().(*net.TCPAddr).Port)
}

func (n *newer) LookupUser(name string) (mysql.User, bool) {
	return mysql.User{Name: newerUser, Password: newerPassword, HostGroup: "main"}, name == newerUser
}

func (n *newer) LookupGroup(string) (mysql.Group, bool) { return n.group, true }
