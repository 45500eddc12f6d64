package mysql

import (
	"fmt"
	"strconv"
	"sync"
	"testing"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/link"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// countingProxy is newProxy with an account of the host group.
func countingProxy(t *testing.T, a *mariadb, change func(*Group)) *testProxy {
	p := newProxy(t, a.addr)
	g, _ := p.dir.LookupGroup("main")
	g.User, g.Password = "repl", "repl"
	change(&g)
	p.dir.setGroup(g)
	return p
}

// crowd logs n clients in at once, spread over proxies, and returns those that were admitted. Each sends first, unless that is empty.
func crowd(t *testing.T, n int, first string, proxies ...*testProxy) (admitted []*rawClient) {
	var all sync.WaitGroup
	var mu sync.Mutex
	for i := range n {
		all.Go(func() {
			p := proxies[i%len(proxies)]
			nc, res, err := p.cfg.Dialer.dial(t.Context(), p.addr, backend.Login{User: testUser, Password: testPassword, Database: "shop", Caps: rawCaps, Collation: 45})
			if err == nil {
				t.Cleanup(func() { nc.Close() })
				mu.Lock()
				defer mu.Unlock()
				admitted = append(admitted, &rawClient{t: t, l: link.Link{Net: nc}, caps: res.Caps, id: res.ThreadID})
			}
			if err == nil && first != "" {
				_, err = nc.Write(packet.AppendQuery(nil, res.Caps, first))
			}
			if err != nil && codeOf(err) != packet.CodeConCount {
				t.Errorf("a client got %v, want error 1040", err)
			}
		})
	}
	all.Wait()
	return admitted
}

func TestMySQLReserve(t *testing.T) {
	t.Run("waiting commits", TestWaitingCommitsLeaveTheReserve)
	t.Run("admitted sessions", TestSessionsOfAFullServerGoOn)
}

func TestWaitingCommitsLeaveTheReserve(t *testing.T) {
	t.Parallel()
	a, _ := servers(t)
	a.exec(t, "SET GLOBAL max_connections=60")
	proxies := []*testProxy{
		countingProxy(t, a, func(*Group) {}),
		countingProxy(t, a, func(g *Group) { g.Pool.Max = 100 }),
		countingProxy(t, a, func(g *Group) { g.Password = "outdated" }),
	}
	release := unacknowledged(t, a)
	const insert = "INSERT INTO shop.waits VALUES (1)"
	for range 2 { // the first crowd gives up, and its commits keep their threads
		for _, c := range crowd(t, 90, insert, proxies...) {
			c.l.Close()
		}
	}
	waiting, _ := strconv.Atoi(a.scalar(t, "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE INFO LIKE 'INSERT%'"))
	if waiting < 30 || waiting > 48 {
		t.Errorf("%d commits wait, want nearly 48", waiting)
	}
	for range 6 {
		raw(t, a.addr, rawCaps).must("DO 1")
	}
	if rows := a.scalar(t, "SELECT COUNT(*) FROM shop.waits"); rows != "0" {
		t.Errorf("%s commits were released", rows)
	}
	if got := fmt.Sprint(proxies[0].LimitsReached()); got != "[max_connections of server "+a.addr+"]" {
		t.Errorf("the limits reached are %s", got)
	}
	release()
	eventually(t, "a client gets in again", func() bool { return len(crowd(t, 1, "", proxies[0])) == 1 })
}

func TestSessionsOfAFullServerGoOn(t *testing.T) {
	t.Parallel()
	a, b := servers(t)
	a.exec(t, "SET GLOBAL max_connections=50")
	b.exec(t, "SET GLOBAL max_connections=50")
	p := countingProxy(t, a, func(*Group) {})
	clients := crowd(t, 45, "", p)
	if n := len(clients); n < 30 || n > 38 {
		t.Fatalf("one proxy admitted %d clients, want nearly 38", n)
	}
	clients[0].must(fmt.Sprint("KILL QUERY ", clients[1].id))
	primary, _, _ := p.gate.Current()
	user, _ := p.dir.LookupUser(testUser)
	if err := p.aside(t.Context(), primary, user, p.cfg.Dialer.Timeout, func(*backend.Conn) error { return nil }); err != nil {
		t.Errorf("no connection to examine a commit: %v", err)
	}
	raw(t, b.addr, rawCaps) // the new primary has more connections of others
	p.gate.Hold()
	early := crowd(t, 10, "", p)
	p.moveTo(t, b.addr)
	if late := crowd(t, 10, "", p); len(early)+len(late) > 0 {
		t.Errorf("%d logins during the switch and %d after it took the connections of open sessions", len(early), len(late))
	}
	for _, c := range clients {
		if port := c.value("SELECT @@port"); port != strconv.Itoa(b.proc.Port()) {
			t.Fatalf("a session is at port %s", port)
		}
	}
}
