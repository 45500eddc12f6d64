package security

import (
	"context"
	"crypto/tls"
	"database/sql"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/go-sql-driver/mysql"

	"github.com/zerokeeper/zero/jepsen/fault/netns"
	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/fleet/stage"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport/api"
)

const (
	sectionMarker = "stored-in-a-section"
	userMarker    = "configured_user"
	rowMarker     = "written-as-a-row"
)

// markers include the host group's name, which Raft and the frames often repeat.
var markers = []string{sectionMarker, userMarker, stage.Group, rowMarker}

const keepers, proxies, servers = 3, 1, 3

func TestClosedFleetShowsNothingOnTheWire(t *testing.T) {
	seen := capture(t, api.TrustClosed)
	for marker, f := range seen.found {
		t.Errorf("%q went from %v to %v in clear text", marker, f.from, f.to)
	}
	for _, f := range seen.plain { // a plain frame is masked, and would hide a marker too
		t.Errorf("the connection from %v to %v did not begin with TLS", f.from, f.to)
	}
}

// TestOpenFleetShowsEverything is the control.
func TestOpenFleetShowsEverything(t *testing.T) {
	fleet.Variant(t, "TestClosedFleetShowsNothingOnTheWire")
	seen := capture(t, api.TrustOpen)
	for _, marker := range markers {
		if _, found := seen.found[marker]; !found {
			t.Errorf("the capture has missed %q", marker)
		}
	}
	if len(seen.plain) == 0 {
		t.Error("the capture has seen no plain connection")
	}
}

// site is a fleet on hosts of their own. A closed one also has TLS on every link of MariaDB's protocol.
type site struct {
	*testing.T
	*stage.Stage
	certificate *testkit.Certificate // of the servers and the proxy; nil: no TLS
	app         *sql.DB
}

// capture listens from the first keeper's start, across failsafe, a switch and a clone.
func capture(t *testing.T, mode api.TrustMode) *tap {
	testkit.NeedMaria(t)
	testkit.Need(t, "mariadb-backup")
	t.Parallel()
	opts := fleet.Options{Hosts: keepers + proxies + servers, Trust: mode}
	if mode == api.TrustOpen {
		opts.Legacy = "the control has no TLS"
	}
	f := newFleet(t, opts)
	seen := newTap(markers...)
	running, err := f.Net().(*netns.Bridge).Capture(seen.see)
	must(t, err)
	end := sync.OnceValue(running.Close)
	defer end()

	s := newSite(t, f)
	s.saysItsMode()
	s.configure()
	s.mark()
	s.failsafe()
	s.switchOver()
	s.mark()
	s.ctl("clone", "start", s.Servers[2].Addr(), "--force")
	s.mark()
	s.everyServerHasTheRows(4)

	must(t, end())
	t.Logf("bytes by port: %v", seen.bytes)
	for port, least := range map[uint16]int{fleet.KeeperPort: 1, fleet.ProxyPort: 1, fleet.ServerPort: 1, fleet.PeerPort: leastClone} {
		must(t, expect(seen.bytes[port] >= least, "the capture has %d bytes of port %d, want at least %d", seen.bytes[port], port, least))
	}
	return seen
}

// leastClone is less than the files of an empty server, and more than all of failsafe.
const leastClone = 1 << 20

func newSite(t *testing.T, f *fleet.Fleet) *site {
	s, cfg := &site{T: t}, stage.Config{Keepers: keepers, Proxies: proxies, Servers: servers, Switch: []string{"failsafe: true"}}
	if f.Closed() {
		var hosts []string
		for i := range proxies + servers {
			hosts = append(hosts, f.Host(keepers+i).IP())
		}
		s.certificate = testkit.Issue(t, testkit.CertificateConfig{Hosts: hosts})
		cert, key := filepath.Join(f.Dir(), "cert.pem"), filepath.Join(f.Dir(), "key.pem")
		must(t, s.certificate.Write(cert, key))
		cfg.ProxyArgs = []string{"--tls-cert", cert, "--tls-key", key}
	}
	var err error
	s.Stage, err = stage.Set(t.Context(), f, cfg)
	must(t, err)
	return s
}

func (s *site) ctl(args ...string) (out string) {
	s.Helper()
	must(s.T, s.Zeroctl(s.Context(), &out, args...))
	return out
}

// saysItsMode: status exits with 0 in both modes, and notes an open fleet.
func (s *site) saysItsMode() {
	var status string
	await(s.T, func(ctx context.Context) error { return s.Zeroctl(ctx, &status, "status") })
	must(s.T, expect(strings.Contains(status, "fleet is open") != s.Fleet.Closed(), "closed is %t, and status says:\n%s", s.Fleet.Closed(), status))
}

// configure adds the marked user, and connects as that user.
func (s *site) configure() {
	ctx, text := s.Context(), s.Config
	login, err := mysql.ParseDSN(s.DSN(s.Proxies[0]))
	must(s.T, err)
	login.User = userMarker
	if s.certificate != nil {
		login.TLS = &tls.Config{RootCAs: s.certificate.Pool(), ServerName: s.Fleet.Host(keepers).IP()}

	}
	must(s.T, s.Servers[0].Exec(ctx, "CREATE TABLE "+stage.Database+".notes (id SERIAL, note TEXT)",
		fmt.Sprintf("GRANT ALL ON %s.* TO %s IDENTIFIED BY '%s'", stage.Database, userMarker, s.Password())))
	must(s.T, s.CaughtUp(ctx, 0))
	password, err := s.Fleet.Secret("marked", s.Password())
	must(s.T, err)
	text += fmt.Sprintf("  - name: %s\n    password: %s\n    host_group: %s\n", userMarker, password, stage.Group)
	file := filepath.Join(s.Fleet.Dir(), "marked.yaml")
	must(s.T, os.WriteFile(file, []byte(text), 0o600))
	s.ctl("config", "push", file)

	connector, err := mysql.NewConnector(login)
	must(s.T, err)
	s.app = sql.OpenDB(connector)
	s.Cleanup(func() { must(s.T, s.app.Close()) })
	await(s.T, s.app.PingContext)
}

// mark sends every marker over the network, once the fleet is healthy.
func (s *site) mark() {
	s.Helper()
	must(s.T, s.Healthy(s.Context()))
	s.ctl("section", "put", "capture", "marker", sectionMarker)
	must(s.T, expect(s.ctl("section", "get", "capture", "marker") == sectionMarker, "the section was not stored"))
	must(s.T, expect(strings.Contains(s.ctl("config", "show"), userMarker), "the user was not configured"))
	s.writeRow()
}

func (s *site) writeRow() {
	s.Helper()
	_, err := s.app.ExecContext(s.Context(), "INSERT INTO notes (note) VALUES ('"+rowMarker+"')")
	must(s.T, err)
}

func (s *site) switchOver() {
	_, err := s.Fleet.Switch(s.Context(), stage.Group, 1, "a capture")
	must(s.T, err)
}

var leaseIsLent = regexp.MustCompile(`(?m)^zero_proxy_group_lease_lent\S* 1$`)

// failsafe writes a row with a lease that the primary's agent has lent.
func (s *site) failsafe() {
	for _, k := range s.Keepers {
		must(s.T, k.Kill())
	}
	await(s.T, func(ctx context.Context) error {
		_, metrics, err := fleet.Get(ctx, s.Proxies[0].URL("/metrics"))
		return expect(leaseIsLent.Match(metrics), "the proxy has borrowed no lease: %v", err)
	})
	s.writeRow()
	must(s.T, fleet.StartAll(s.Context(), s.Keepers...))
	must(s.T, s.Healthy(s.Context()))
}

func (s *site) everyServerHasTheRows(want int) {
	must(s.T, s.CaughtUp(s.Context(), 1))
	for _, server := range s.Servers {
		rows, err := server.Value(s.Context(), "SELECT COUNT(*) FROM "+stage.Database+".notes WHERE note = '"+rowMarker+"'")
		must(s.T, expect(rows == fmt.Sprint(want), "%s has %s marked rows, want %d: %v", server.Name(), rows, want, err))
	}
}
