package mysql

import (
	"crypto/tls"
	"math"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/link"
)

// tripCase is an action whose round trips are counted. Each script has steps between bars, as for rawClient.play.
type tripCase struct {
	name                string
	pool, split, replay bool
	before, counted     string // an empty counted stands for the login
	mariaDB, mysql      int64  // beyond a direct client's
	withTLS             int64  // beyond those
}

const tripJoin = "SELECT name FROM here, regs WHERE id=1"

// tripCases are the table of docs/ha/networks.md.
var tripCases = []tripCase{
	{name: "connect", mariaDB: 1, mysql: 1},
	{name: "connect with split and replay", split: true, replay: true, mariaDB: 1, mysql: 1},
	{name: "pooled connect", pool: true, mariaDB: -2, mysql: 0, withTLS: -1},
	{name: "read", counted: tripJoin},
	{name: "pooled read after a pause", pool: true, before: "SET NAMES latin1|" + pay + "|pause", counted: tripJoin},
	{name: "pooled write after a pause", pool: true, before: tripJoin + "|pause", counted: pay, mariaDB: 1, mysql: 2},
	{name: "first split read", split: true, before: "SET NAMES utf8mb4", counted: tripJoin, mariaDB: 4, mysql: 4, withTLS: 1},
	{name: "first split read, prepared", split: true, counted: "?" + tripJoin + "|!", mariaDB: 5, mysql: 5, withTLS: 1},
	{name: "later split read", split: true, before: tripJoin, counted: tripJoin, mariaDB: 1, mysql: 1},
	{name: "write", counted: pay, mysql: 1},
	{name: "write with replay", replay: true, counted: pay, mariaDB: 2, mysql: 3},
	{name: "prepared write with replay", replay: true, counted: "?" + pay + "|!", mariaDB: 2, mysql: 3},
	{name: "transaction with replay", replay: true, counted: "BEGIN|" + tripJoin + "|" + pay + "|COMMIT", mariaDB: 1, mysql: 2},
}

func TestMySQLRoundTrips(t *testing.T) { TestRoundTrips(t) }

// TestRoundTrips counts a proxy's round trips to its servers, beside those of a direct client. With TLS, both encrypt their
// connections to the servers, and the proxy's own client does not.
func TestRoundTrips(t *testing.T) {
	t.Parallel()
	a, b := splitServers(t)
	a.exec(t, "CREATE TABLE shop.paid (id INT AUTO_INCREMENT PRIMARY KEY, n INT)")
	a.createMarkers(t, testUser)
	var pausing sync.WaitGroup
	defer pausing.Wait()
	for suffix, encrypted := range map[string]*tls.Config{"": nil, ", TLS": {RootCAs: serverCA}} {
		for _, c := range tripCases {
			run := func() { t.Run(c.name+suffix, func(t *testing.T) { c.check(t, a, b, encrypted) }) }
			if strings.HasSuffix(c.before, "pause") {
				pausing.Go(run)
			} else {
				run()
			}
		}
	}
}

func (c tripCase) check(t *testing.T, a, b *mariadb, encrypted *tls.Config) {
	relay := new(tripRelay)
	p := splitProxy(t, a, b, func(cfg *Config) { cfg.Dialer.Dial = relay.dial })
	g, _ := p.dir.LookupGroup("main")
	g.TLS, g.EnforceRequireSSL = encrypted, true
	if c.pool {
		g.Pool.Max = 1
	}
	p.dir.setGroup(g)
	p.dir.addUser(User{Name: testUser, Password: testPassword, HostGroup: "main", ReadSplit: c.split})
	if c.replay {
		p.useMarkers(testUser)
	}
	want := c.mariaDB
	if onMySQL(t) {
		want = c.mysql
	}
	if encrypted != nil {
		want += c.withTLS
	}
	directly := func() int64 {
		return c.play(t, relay, Dialer{Dial: relay.dial, Timeout: time.Minute}, a.addr, encrypted, func(string) {})
	}
	direct := min(directly(), directly()) // an account's first login can take more
	pause := func(string) { patiently(t, "the session is idle", func() bool { return p.pool(a).Idle == 1 }) }

	// The least count is the true one: the first sessions also open what all share, and a busy machine adds rounds.
	least := int64(math.MaxInt64)
	for end := time.Now().Add(10 * time.Second); least > want && time.Now().Before(end); {
		p.clear.mu.Lock()
		p.clear.known, p.clear.since = nil, time.Time{}
		p.clear.mu.Unlock()
		p.routerOf(g).Views.Changing()()
		served, marked := p.reads(""), p.stats.outcomes.marked.Load()
		n := c.play(t, relay, Dialer{Timeout: time.Minute}, p.addr, nil, pause)
		reads := uint64(strings.Count(c.before+c.counted, tripJoin))
		missed := c.split && p.reads("") != served+reads || c.replay && p.stats.outcomes.marked.Load() == marked
		if c.counted == "" || !missed {
			least = min(least, n-direct)
		}
	}
	t.Logf("%d directly, and %+d through the proxy", direct, least)
	if least != want {
		t.Errorf("want %+d", want)
	}
}

// play returns the round trips of the case in a new session.
func (c tripCase) play(t *testing.T, relay *tripRelay, d Dialer, address string, encrypted *tls.Config, pause func(string)) int64 {
	var client *rawClient
	n := relay.count(func() {
		nc, res, err := d.dial(t.Context(), address, backend.Login{User: testUser, Password: testPassword,
			Caps: poolCaps, Database: "shop", Collation: 45, MaxPacket: 1 << 24, TLS: encrypted})
		if err != nil {
			t.Fatal(err)
		}
		client = &rawClient{t: t, l: link.Link{Net: nc}, caps: res.Caps}
	})
	defer client.l.Close()
	if err := client.l.ReadWithin(time.Minute); err != nil {
		t.Fatal(err)
	}
	for _, script := range []string{c.before, c.counted} {
		if script == "" {
			continue
		}
		n = relay.count(func() {
			if r := client.play(strings.Split(script, "|"), pause); r.err != nil {
				t.Fatal(r.err)
			}
		})
	}
	client.l.Quit()
	client.dropped()
	return n
}
