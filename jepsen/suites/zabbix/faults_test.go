package zabbix

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/fault"
	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/zabbix"
)

// exchange sends one frame and reads the answer.
func exchange(address string, frame []byte) (*zabbix.Frame, error) {
	c, err := net.DialTimeout("tcp", address, patience)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	if err := c.SetWriteDeadline(time.Now().Add(patience)); err != nil {
		return nil, err
	}
	if _, err := c.Write(frame); err != nil {
		return nil, err
	}
	return zabbix.Limits{Timeout: patience}.Receive(c)
}

// relay passes one exchange to a keeper. It counts the acknowledged batches of values, and drops the first two acknowledgements.
func relay(c net.Conn, keeper string, batches *atomic.Int32) error {
	defer c.Close()
	request, err := zabbix.Limits{}.Receive(c)
	if err != nil {
		return err
	}
	answer, err := exchange(keeper, zabbix.Encode(request.Flags, request.Body))
	if err != nil {
		return err
	}
	if bytes.Contains(request.Body, []byte("history data")) && bytes.Contains(answer.Body, []byte(zabbix.Success)) && batches.Add(1) <= 2 {
		return nil
	}
	return zabbix.Limits{}.Send(c, answer.Flags, json.RawMessage(answer.Body))
}

func TestLostAcknowledgement(t *testing.T) {
	l := newLab(t)
	l.startKeepers()
	l.addTrapper("--allow", l.ip(fault.Driver))
	listener, err := net.Listen("tcp", l.at(fault.Driver, 0))
	l.must(err)
	var batches atomic.Int32
	var relaying sync.WaitGroup
	defer relaying.Wait()
	defer listener.Close()
	relaying.Go(func() {
		for c, err := listener.Accept(); err == nil; c, err = listener.Accept() {
			if err := relay(c, l.at(0, fleet.KeeperPort), &batches); err != nil {
				t.Log("relay:", err)
			}
		}
	})
	l.startProxy("Server=" + listener.Addr().String())
	l.trap(100)
	await(t, func() error { return expect(batches.Load() > 2, "the proxy has not repeated its batch") })
	l.complete()
	// A read merges equal values, so only the files' counts can show a second copy.
	shows(l, func(a api.HistoryStatusAnswer) error {
		return expect(!slices.ContainsFunc(a.Keepers, func(k api.HistoryKeeper) bool { return k.Values != 100 }), "status: %+v", a)
	}, "status")
}

func TestBacklogSurvivesAnOutageAndEveryRebuild(t *testing.T) {
	l := newLab(t)
	l.startKeepers()
	l.addTrapper("--allow", l.ip(branch))
	l.startProxy("Server=" + l.addresses(0, fleet.KeeperPort, ";"))
	l.trap(10)
	l.complete()
	for _, k := range l.keepers {
		l.must(k.Kill())
	}
	l.trap(size(1000, 25_000)) // a batch has at most 10,000 values
	for _, k := range l.keepers {
		l.must(k.Launch())
	}
	l.complete()
	for _, k := range l.keepers {
		l.caughtUp()
		l.must(k.Kill())
		l.must(os.Remove(l.path(k.Name() + "/data/history.db")))
		l.must(k.Launch())
	}
	l.complete()
}

func TestBacklogOfLongTexts(t *testing.T) {
	fleet.Variant(t, "TestBacklogSurvivesAnOutageAndEveryRebuild")
	acceptLongTexts(newLab(t))
}
func TestBacklogOfLongTexts70(t *testing.T) {
	fleet.Variant(t, "TestBacklogOfLongTexts")
	acceptLongTexts(newLabOf(t, zabbix70(t)))
}

// acceptLongTexts lets a proxy collect a batch above the keepers' frame limit while all keepers are down.
func acceptLongTexts(l *lab) {
	l.startKeepers("--zabbix-max-frame", "1MiB")
	l.addTrapper("--allow", l.ip(branch))
	l.startProxy("Server=" + l.addresses(0, fleet.KeeperPort, ";"))
	l.trap(1)
	for _, k := range l.keepers {
		l.must(k.Kill())
	}
	const texts = 100
	l.exits(0, l.send(l.at(branch, zabbixPort), strings.Repeat("db1 trap "+strings.Repeat("x", 16<<10)+"\n", texts)))
	l.trapped += texts
	l.trap(1)
	for _, k := range l.keepers {
		l.must(k.Launch())
	}
	l.complete()
}

func TestTLSProxyOutlivesAnIsolatedLeader(t *testing.T) {
	fleet.Variant(t, "TestActiveProxy")
	t.Parallel()
	for _, mode := range []string{"active", "passive"} {
		t.Run(mode, func(t *testing.T) {
			l := newLab(t)
			writeCertificates(t, l.fleet.Dir(), "", "keeper", "dc1")
			l.startKeepers("--zabbix-listen", fmt.Sprint("0.0.0.0:", zabbixPort), "--zabbix-tls-ca-file", l.path("ca.crt"),
				"--zabbix-tls-cert-file", l.path("keeper.crt"), "--zabbix-tls-key-file", l.path("keeper.key"))
			leader := l.leader()
			settings := []string{"TLSConnect=cert", "TLSAccept=cert", "TLSServerCertSubject=CN=keeper",
				"TLSCAFile=" + l.path("ca.crt"), "TLSCertFile=" + l.path("dc1.crt"), "TLSKeyFile=" + l.path("dc1.key")}
			if mode == "active" {
				l.addTrapper("--subject", "CN=dc1", "--allow", l.ip(branch))
				l.startProxy(append(settings, "Server="+l.addresses(leader, zabbixPort, ";"))...)
			} else {
				l.addTrapper("--subject", "CN=dc1", "--address", l.ip(branch))
				l.startProxy(append(settings, "ProxyMode=1", "Server="+l.ip(0)+"/24")...)
			}
			l.trap(10)
			l.complete()
			l.isolate(leader)
			l.trap(100)
			l.complete()
		})
	}
}

func TestProxyLeavesAFrozenKeeperOnceItIsKilled(t *testing.T) {
	onlyLong(t)
	l := newLab(t)
	l.startKeepers()
	l.addTrapper("--allow", l.ip(branch))
	proxy := l.startProxy("Server=" + l.addresses(0, fleet.KeeperPort, ";"))
	l.trap(1)
	l.must(l.keepers[0].Pause(t.Context()))
	l.trap(100)
	l.logged(proxy, "timed out")
	l.must(l.keepers[0].Kill())
	l.complete()
}

// Each round breaks one keeper while values arrive, and repairs that keeper only after the values are readable.
func TestRandomFaults(t *testing.T) {
	onlyLong(t)
	l := newLab(t)
	l.startKeepers("--zabbix-listen", fmt.Sprint("0.0.0.0:", zabbixPort))
	l.addTrapper("--allow", l.ip(branch))
	l.startProxy("Server=" + l.addresses(0, zabbixPort, ";"))
	draw := testkit.Rand(t.Name())
	for range 8 {
		l.trap(1000)
		k, what := draw.IntN(3), []string{"kill", "wipe", "isolate"}[draw.IntN(3)]
		keeper := l.keepers[k]
		t.Log(what, keeper.Name())
		if what == "isolate" {
			l.isolate(k)
		} else {
			l.must(keeper.Kill())
		}
		if what == "wipe" {
			l.must(os.Remove(l.path(keeper.Name() + "/data/history.db")))
		}
		l.trap(200)
		l.complete()
		l.must(l.fleet.Net().Set(nil))
		if !keeper.Running() {
			l.must(keeper.Launch())
		}
		l.caughtUp()
	}
}

func TestLeaderSurvivesZlibBombs(t *testing.T) {
	onlyLong(t)
	l := newLabAt(t, zabbix60(t), fleet.Machine)
	l.startKeepers()
	l.monitor("host", "add", "batch", "--allow", l.ip(fault.Driver))
	l.addItem("batch", "result", "trapper", "text")
	leader := l.leader()
	address := l.at(leader, fleet.KeeperPort)
	for _, n := range []int{1 << 20, 16 << 20, zabbix.DefaultMaxSize - 100} {
		const record = `{"itemid":1},`
		bomb := zabbix.Encode(zabbix.Compressed, []byte(`{"history data":[`+strings.Repeat(record, n/len(record))+`{}]}`))
		var flood sync.WaitGroup
		for range 1000 {
			flood.Go(func() {
				if answer, err := exchange(address, bomb); err == nil {
					t.Errorf("the keeper answered %s", answer.Body)
				}
			})
		}
		flood.Wait()
	}
	l.exits(0, l.send(address, "batch result alive"))
	l.must(l.keepers[leader].Probe(l.Context(), "/leaderz"))
	var peak int
	_, err := fmt.Sscanf(l.run("", "grep", "VmHWM", fmt.Sprintf("/proc/%d/status", l.keepers[leader].PID())).Stdout, "VmHWM: %d", &peak)
	l.must(err)
	t.Logf("peak memory: %d MiB", peak>>10)
	l.must(expect(peak>>10 <= 500, "the leader used more than 500 MiB"))
}
