package hosts

import (
	"context"
	"database/sql"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"

	"github.com/zerokeeper/zero/transport/wait"
)

const (
	serviceIP  = "10.0.0.100"
	setService = "zeroctl setup --yes --service-address "
)

// serviceAddress gives the fleet one address. Clients that connect for each request, as PHP does, see no error when it moves.
func (y *year) serviceAddress() {
	if *long {
		y.refusesAddress(serviceIP, "on db1 keepalived is missing.*on db3 keepalived is missing")
	}
	y.types("proxy/addresses.md", "The virtual IP")
	y.awaitHolderBesideReplica()
	holder := y.holder()
	y.on("db3", "zeroctl user add app --database shop | grep -x 'PDO   mysql:host="+serviceIP+";port=6033;dbname=shop'")
	y.on(holder, "for to in "+serviceIP+" 10.0.0.254; do ip route get $to | grep 'src "+y.lab.Addr(holder)+" '; done")
	y.everywhere("apt-get install --yes nftables")
	y.atAddress("a reload of the firewall", stays, func(string) { y.everywhere("nft flush ruleset") })
	y.behindFirewall()
	y.atAddress("a reload", stays, func(holder string) { y.on(holder, "systemctl reload zeroproxy") })
	y.atAddress("a restart", passes, func(holder string) { y.on(holder, "systemctl restart zeroproxy") })
	if *long {
		y.addressTroubles()
	}
	y.on("db1", setService+"none")
	y.nobodyHas(serviceIP)
}

// awaitHolderBesideReplica waits until the unused address has left the primary's host.
func (y *year) awaitHolderBesideReplica() {
	y.Helper()
	primary := y.primary()
	y.eventually(failoverWithin, "the address on a replica's host", func(context.Context) error {
		if hosts := y.having(serviceIP); len(hosts) != 1 || hosts[0] == primary {
			return fmt.Errorf("%v have it", hosts)
		}
		return nil
	})
}

// behindFirewall expects the site's rules to decide on port 3306, and the proxy's two ports to reach the primary and a replica.
func (y *year) behindFirewall() {
	holder := y.holder()
	client := y.other(holder)
	logIn := func(port string) string {
		return y.serverName() + " --connect-timeout=1 -h " + serviceIP + " -P " + port + " -u app -p'" + y.password + "' -Ne 'SELECT @@read_only'"
	}
	y.on(holder, "nft 'add table inet site; add chain inet site in { type filter hook input priority 0; }; add rule inet site in tcp dport 6035 drop'")
	y.on(client, logIn("3306")+" | grep -x 0; timeout 30 sh -c \"until "+logIn("6034")+" | grep -x 1; do sleep 0.2; done\"")
	y.on(holder, "nft flush chain inet site in; nft add rule inet site in ip daddr "+serviceIP+" tcp dport 3306 drop")
	for _, port := range []string{"3306", "6035"} {
		y.on(client, "if "+logIn(port)+"; then echo 'port "+port+" bypasses the firewall'; false; fi")
	}
	y.on(holder, "nft delete table inet site")
}

func (y *year) addressTroubles() {
	y.refusesAddress("10.0.0.254", "is in use")
	y.refusesAddress("10.0.1.100", "outside the hosts")
	y.on("db1", setService+serviceIP+" | grep 'Nothing to do'")
	y.atAddress("a site's own keepalived, an upgrade and a switchover", stays, func(holder string) {
		y.on(holder, `printf 'vrrp_instance web {\ninterface eth0\nvirtual_router_id 51\nvirtual_ipaddress {\n10.0.0.180\n}\n}\n' >/etc/keepalived/keepalived.conf
			systemctl start keepalived; apt-get install --yes --reinstall ./zero_*.deb`)
		y.switchTo(y.other(y.primary()))
		y.on(holder, "until ip address | grep 10.0.0.180; do sleep 0.2; done; systemctl stop keepalived; rm /etc/keepalived/keepalived.conf")
	})
	y.atAddress("spares without keepalived", stays, func(holder string) {
		spares := slices.DeleteFunc(slices.Clone(y.hosts), func(host string) bool { return host == holder })
		y.onEach(spares, "mv /usr/sbin/keepalived .; kill $(cat /run/zeroaddress/*/keepalived.pid)")
		y.names("no other host could take")
		y.onEach(spares, "mv keepalived /usr/sbin")
	})
	y.atAddress("lost keepers", outlasts, func(string) {
		y.onEach(y.hosts, "systemctl stop zerokeeper; sleep 9; systemctl start zerokeeper") // longer than a lease and the holder's patience
	})
	y.atAddress("an unregistered proxy", breaks, func(holder string) {
		y.on(holder, "zeroctl proxy unregister "+holder+" --reason test; "+untilReleased+"; zeroctl proxy activate "+holder)
	})
	y.atAddress("a killed zeroaddress", breaks, func(holder string) {
		y.on(holder, "systemctl kill --signal=KILL zeroaddress; "+untilReleased)
	})
	y.atAddress("proxies that bind one address, as a release has set them up", passes, func(holder string) {
		for _, host := range y.hosts {
			if host != holder {
				y.on(host, `sed -i.wide 's/^mysql:.*/mysql: `+y.lab.Addr(host)+`:6033/' /etc/zero/zeroproxy.yaml; systemctl restart zeroproxy`)
			}
		}
		y.holder()
		y.on(holder, "systemctl restart zeroproxy")
		y.on(y.holder(), "systemctl reload zeroproxy")
	})

	for i, host := range y.hosts {
		y.must(y.lab.inNetwork(y.ctx, host, fmt.Sprintf("echo 0 >/proc/sys/net/ipv6/conf/all/disable_ipv6; ip addr add fd00::%d/64 dev eth0 nodad", i+1)))
	}
	y.on("db3", setService+"fd00::100")
	y.nobodyHas(serviceIP)
	for _, host := range y.hosts {
		y.standing(`\[fd00::100]`, "db.")
		y.on(host, "head -c 1 </dev/tcp/fd00::100/6033; cd /etc/zero; [ ! -e zeroproxy.yaml.wide ] || mv zeroproxy.yaml{.wide,}; systemctl restart zeroproxy")
	}
	y.onEach(y.hosts, "ip -6 address flush dev eth0 scope global")
}

// TestLeaveWithServiceAddress lets the holder leave under load, and then the other hosts.
func TestLeaveWithServiceAddress(t *testing.T) {
	onlyLong(t)
	i := newInstaller(t, false, threeServers...)
	y := &year{operator: i.operator, hosts: threeServers, page: page(t, "start/install.md")}
	y.install()
	y.clients.stop()
	y.types("proxy/addresses.md", "The virtual IP")
	y.awaitHolderBesideReplica()
	holder, primary := y.holder(), y.primary()
	leave := func(host string) {
		y.on(host, "zeroctl leave --yes")
		i.isPlain(host, "0")
		y.prints(host, "journalctl -u zeroaddress | grep 'cannot give up' || :", "")
		y.prints(host, "ip -o address show to "+serviceIP+"; pgrep -l keepalived || :; systemctl --failed --no-legend list-units 'zero*'", "")
	}
	db := y.atServiceAddress()
	defer db.Close()
	saw := y.visited(100*time.Millisecond, db.PingContext, func() { leave(holder) })
	t.Log(saw)
	if len(saw.failures) > 0 {
		t.Error("the holder's leave has failed requests")
	}
	i.comesToPass(primary, `zeroctl status >status || :; cat status; grep -E 'held by db.; standing by: db.$' status; ! grep `+holder+` status`)
	for _, host := range threeServers {
		if host != holder && host != primary {
			leave(host)
		}
	}
	y.must(db.PingContext(y.ctx))
	leave(primary)
}

const untilReleased = "timeout 30 sh -c 'while ip address | grep " + serviceIP + "/; do sleep 0.1; done'"

func (y *year) onEach(hosts []string, script string) {
	y.Helper()
	y.must(y.lab.Type(y.ctx, []*Block{{Section: "the service address", Hosts: hosts, Script: script}}))
}

func (y *year) refusesAddress(ip, why string) {
	y.Helper()
	y.Log(y.on("db2", "{ "+setService+ip+" 2>&1 || true; } | xargs -d '\\n' | tee /dev/stderr | grep 'nothing was changed.*"+why+"'"))
}

// having asks the hosts' kernels who has an address.
func (y *year) having(ip string) []string {
	return slices.DeleteFunc(slices.Clone(y.hosts), func(host string) bool { return y.on(host, "ip -o address show to "+ip) == "" })
}

func (y *year) nobodyHas(ip string) {
	y.Helper()
	y.eventually(failoverWithin, "the end of "+ip, func(context.Context) error {
		if hosts := y.having(ip); len(hosts) > 0 {
			return fmt.Errorf("%v have it", hosts)
		}
		return nil
	})
}

// standing waits until status shows a holder that matches, and two spares. It returns the holder.
func (y *year) standing(ip, holder string) (found string) {
	y.Helper()
	y.eventually(failoverWithin, "a holder and two spares", func(context.Context) (err error) {
		found, err = y.lab.Run(y.ctx, y.at(), `zeroctl status >status || true
			grep -oP 'virtual IP `+ip+`:6033: held by \K`+holder+`(?=; standing by: db., db.)' status || { cat status; journalctl -n 30 -u zeroaddress; exit 1; }`)
		return err
	})
	return strings.TrimSpace(found)
}

// holder returns the only host that has the address, once status names it.
func (y *year) holder() string {
	y.Helper()
	var hosts []string
	y.eventually(failoverWithin, "one holder", func(context.Context) error {
		if hosts = y.having(serviceIP); len(hosts) != 1 {
			return fmt.Errorf("%v have the address", hosts)
		}
		return nil
	})
	return y.standing(serviceIP, hosts[0])
}

// addressFate is what an event may do to the address and its clients.
type addressFate struct{ moves, fails bool }

var stays, outlasts, passes, breaks = addressFate{}, addressFate{fails: true}, addressFate{moves: true}, addressFate{moves: true, fails: true}

// atServiceAddress returns a client that connects for each request, to each of the proxy's two ports for writes in turn.
func (y *year) atServiceAddress() *sql.DB {
	cfg := mysql.NewConfig()
	cfg.User, cfg.Passwd, cfg.Net, cfg.Addr, cfg.DBName = "app", y.password, "tcp", serviceIP+":6033", "shop"
	var turn atomic.Int64
	cfg.DialFunc = func(ctx context.Context, network, address string) (net.Conn, error) {
		if turn.Add(1)%2 == 0 {
			address = serviceIP + ":3306"
		}
		return (&net.Dialer{KeepAlive: time.Hour}).DialContext(ctx, network, address)
	}
	connector, err := mysql.NewConnector(cfg)
	y.must(err)
	db := sql.OpenDB(connector)
	db.SetMaxIdleConns(0)
	return db
}

func (y *year) atAddress(what string, want addressFate, event func(holder string)) {
	y.Helper()
	db := y.atServiceAddress()
	defer db.Close()
	request := func(ctx context.Context) error {
		_, err := db.ExecContext(ctx, "DO SLEEP(0.05)")
		return err
	}
	var before, after string
	y.holder()
	saw := y.visited(100*time.Millisecond, request, func() {
		y.must(request(y.ctx)) // an unused address may move
		before = y.holder()
		event(before)
		after = y.holder()
	})
	report := y.Logf
	if want.moves != (before != after) || !want.fails && len(saw.failures) > 0 {
		report = y.Errorf
	}
	report("%s: the address was on %s, and is on %s; %s", what, before, after, saw)
}

// visits are requests that begin at a steady rate.
type visits struct {
	served   [][2]time.Time // start and end, by end
	failures []error
	slowest  time.Duration
}

func (v visits) String() string {
	return fmt.Sprintf("%d requests were served, the slowest in %.1f s, and %d failed %v", len(v.served), v.slowest.Seconds(), len(v.failures), v.failures[:min(len(v.failures), 3)])
}

// visited makes requests during an event. One more must succeed after it.
func (y *year) visited(every time.Duration, request func(context.Context) error, event func()) (v visits) {
	y.Helper()
	var mu sync.Mutex
	var running sync.WaitGroup
	visiting, stop := context.WithCancel(y.ctx)
	defer running.Wait()
	defer stop()
	visit := func() error {
		ctx, cancel := context.WithTimeout(y.ctx, 15*time.Second)
		defer cancel()
		began := time.Now()
		err := request(ctx)
		mu.Lock()
		defer mu.Unlock()
		if err != nil {
			v.failures = append(v.failures, err)
		} else {
			v.served, v.slowest = append(v.served, [2]time.Time{began, time.Now()}), max(v.slowest, time.Since(began))
		}
		return err
	}
	running.Go(func() {
		for wait.Sleep(visiting, every) {
			running.Go(func() { _ = visit() }) // it is counted
		}
	})
	event()
	y.must(visit())
	stop()
	running.Wait()
	return v
}
