package zabbix

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

// longTimeout replaces an agent's 3 seconds. After one timeout, an agent waits a minute for its checks.
const longTimeout = "Timeout=30"

// startZabbix runs a Zabbix daemon at the branch.
func (l *lab) startZabbix(program, name string, settings ...string) *fleet.Proc {
	settings = append(settings, "Hostname="+name, "LogType=console", "PidFile="+l.path(name+"/pid"))
	conf := l.write(name+".conf", strings.Join(settings, "\n")+"\n")
	program, args := l.programs.command("usr/sbin/"+program, "-f", "-c", conf)
	return l.start(branch, name, program, args...)
}

// startProxy runs the proxy dc1. Its file is in memory, because SQLite syncs each statement of the schema.
func (l *lab) startProxy(settings ...string) *fleet.Proc {
	dir := l.path("memory")
	l.must(os.Mkdir(dir, 0o700))
	l.must(unix.Mount("tmpfs", dir, "tmpfs", 0, ""))
	l.Cleanup(func() { l.must(unix.Unmount(dir, unix.MNT_DETACH)) })
	settings = append(settings, differs(l.programs,
		[]string{"ConfigFrequency=2", "HeartbeatFrequency=1", "StartHistoryPollers=0"},
		[]string{"ProxyConfigFrequency=1", "StartDiscoverers=1", "StartSNMPPollers=0", "StartHTTPAgentPollers=0", "StartBrowserPollers=0"})...)
	p := l.startZabbix("zabbix_proxy", "dc1", append(settings,
		"AllowRoot=1", "SocketDir="+dir, "DBName="+dir+"/proxy.db", "ProxyLocalBuffer=1", "EnableRemoteCommands=1",
		"UnavailableDelay=1", "UnreachableDelay=1", "UnreachablePeriod=3",
		"StartPollers=1", "StartTrappers=2", "StartPreprocessors=1", "StartDBSyncers=1",
		"StartPingers=0", "StartHTTPPollers=0", "StartODBCPollers=0")...)
	l.Cleanup(func() { l.must(p.Kill()) })
	l.logged(p, "[trapper #1]")
	return p
}

func (l *lab) startAgent(name string, settings ...string) *fleet.Proc {
	return l.startZabbix("zabbix_agentd", name,
		append(settings, longTimeout, "AllowRoot=1", "Server=127.0.0.1", "StartAgents=3", "BufferSend=1", "AllowKey=system.run[*]")...)
}

// send gives zabbix_sender lines of the form HOST KEY VALUE.
func (l *lab) send(address, lines string, flags ...string) fleet.Result {
	l.Helper()
	ip, port, err := net.SplitHostPort(address)
	l.must(err)
	program, args := l.programs.command("usr/bin/zabbix_sender", append(flags, "-z", ip, "-p", port, "-i", "-")...)
	return l.run(lines, program, args...)
}

// addTrapper registers the proxy dc1 with the host db1 and its trapper item trap.
func (l *lab) addTrapper(proxyFlags ...string) {
	l.monitor(append([]string{"proxy", "add", "dc1"}, proxyFlags...)...)
	l.monitor("host", "add", "db1", "--proxy", "dc1", "--address", "127.0.0.1")
	l.addItem("db1", "trap", "trapper", "text")
}

func (l *lab) addItem(host, key, kind, valueType string, flags ...string) {
	l.Helper()
	args := []string{"item", "add", host, key, "--type", kind, "--value-type", valueType}
	if kind != "trapper" {
		args = append(args, "--every", "1s")
	}
	l.monitor(append(args, flags...)...)
}

// trap hands n values to the proxy, and waits until they are in the proxy's file. The first value waits for the proxy's configuration.
func (l *lab) trap(n int) {
	l.Helper()
	l.trapped += n
	await(l.T, func() error {
		res := l.send(l.at(branch, zabbixPort), `db1 trap "größe <&> \"quoted\"\nsecond line"`)
		return expect(res.Code == 0, "zabbix_sender: %+v", res)
	})
	if n > 1 {
		var lines strings.Builder
		for i := 1; i < n; i++ {
			fmt.Fprintln(&lines, "db1 trap", l.trapped-i)
		}
		l.exits(0, l.send(l.at(branch, zabbixPort), lines.String()))
	}
	await(l.T, func() error {
		got := strings.TrimSpace(l.queryProxy(countTraps))
		return expect(got == fmt.Sprint(l.trapped), "the proxy has %s of %d values", got, l.trapped)
	})
}

// writeCertificates writes NAME.crt and NAME.key for an authority "ca" and for each peer. Debian's Zabbix needs RSA keys.
func writeCertificates(t *testing.T, dir, organization string, peers ...string) {
	t.Helper()
	issue := func(name string, issuer *testkit.Certificate) *testkit.Certificate {
		cert := testkit.Issue(t, testkit.CertificateConfig{Name: name, Organization: organization, Issuer: issuer, RSA: true})
		must(t, cert.Write(filepath.Join(dir, name+".crt"), filepath.Join(dir, name+".key")))
		return cert
	}
	ca := issue("ca", nil)
	for _, peer := range peers {
		issue(peer, ca)
	}
}
