package proxy

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/proxy/mysql"
	"github.com/zerokeeper/zero/transport/api"
)

var dns = testkit.InstallDNS()

func TestLastGoodAddress(t *testing.T)      { lastGoodAddress(t, testkit.MariaDB()) }
func TestMySQLLastGoodAddress(t *testing.T) { lastGoodAddress(t, testkit.MySQL()) }

func lastGoodAddress(t *testing.T, programs testkit.Programs) {
	simnet.RealTime(t, "database servers and a DNS server")
	ctx, name := t.Context(), dns.Name(testkit.Loopback)
	defer name.Delete()
	start := func(port int, statement string) *testkit.Server {
		s := testkit.StartServer(t, testkit.ServerConfig{Programs: programs, Port: port, Args: []string{"--skip-name-resolve"}})
		ok(t, s.Exec(ctx, "CREATE USER probe IDENTIFIED BY 'probe-password', app IDENTIFIED BY 'app-password'", statement))
		return s
	}
	primary := start(0, "SET GLOBAL read_only=0")
	address := fmt.Sprint(name.Host, ":", primary.Port())
	r := newRig(t)
	ok(t, r.push("1.0.0", document("", "orders "+address+" "+addrB)))
	granted := grant(stamp(1, api.StepIdle), 0, 0, address, true)
	granted.Members = []api.Datasource{{Address: address, ServerID: "1"}}
	ok(t, r.hear(granted))
	g, err := r.group("orders")
	ok(t, err)
	greetings := 0
	probe := func(ctx context.Context) error {
		return r.probe(ctx, g, address, func(mysql.ServerGreeting) { greetings++ }, nil)
	}
	client := func(ctx context.Context) error {
		return mysql.Dialer{Vouch: r.Vouch, Timeout: time.Minute}.Probe(ctx, address, "app", "app-password")
	}
	testkit.Await(t, "a probe while DNS works", probe)
	for _, fail := range []func(){name.Delete, name.Refuse, name.Hang} {
		fail()
		testkit.Await(t, "a probe while DNS fails", probe)
		testkit.Await(t, "a client while DNS fails", client)
	}

	name.Refuse()
	primary.Kill()
	if err := probe(ctx); answered(err) {
		t.Fatalf("a dead primary counts as alive: %v", err)
	}
	stranger := start(primary.Port(), "SET GLOBAL read_only=1, GLOBAL log_output='TABLE', GLOBAL general_log=1") // with the same server_id and accounts
	greetings = 0
	testkit.Eventually(t, "a client is refused", func() bool { return isAnotherServer(client(ctx)) })
	testkit.Eventually(t, "the stranger is no failed probe", func() bool { err := probe(ctx); return err != nil && answered(err) })
	if g.isReadOnly(address) || greetings != 0 {
		t.Fatalf("the stranger speaks for the primary: read-only %v, %d greetings", g.isReadOnly(address), greetings)
	}
	name.Delete()
	testkit.Eventually(t, "a deleted name fails the probe", func() bool { return !answered(probe(ctx)) })
	ok(t, stranger.Exec(ctx, "SET GLOBAL server_id=9"))
	name.Move(testkit.Loopback)
	testkit.Eventually(t, "an outdated answer of DNS is refused", func() bool { return isAnotherServer(client(ctx)) })
	users, err := stranger.Value(ctx, "SELECT GROUP_CONCAT(DISTINCT SUBSTRING_INDEX(argument,'@',1)) FROM mysql.general_log "+
		"WHERE command_type='Connect' AND (argument LIKE 'probe@%' OR argument LIKE 'app@%')")
	if err != nil || users != "probe" {
		t.Fatalf("the stranger saw logins of %q, want only probe: %v", users, err)
	}

	ok(t, primary.Start(ctx, "--bind-address=127.0.0.2"))
	ok(t, primary.Exec(ctx, "DROP USER probe"))
	name.Move("127.0.0.2")
	testkit.Await(t, "a client follows the name, even without the probes' account", client)
}
