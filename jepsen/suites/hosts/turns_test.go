package hosts

import (
	"strings"
	"testing"
)

func TestStopsTakeTurns(t *testing.T)      { stopsTakeTurns(t, false) }
func TestMySQLStopsTakeTurns(t *testing.T) { stopsTakeTurns(t, true) }

// stopsTakeTurns restarts all servers at the same time, and then powers the site off.
func stopsTakeTurns(t *testing.T, mysql bool) {
	onlyLong(t)
	y := &year{operator: newSite(t, mysql, threeServers...), hosts: threeServers, page: page(t, "start/install.md")}
	y.follow("A new fleet")
	y.green()
	waits := func() (lines string) {
		for _, host := range y.hosts {
			lines += y.on(host, "journalctl -u zeroagent -o cat | grep 'waits for .* turn' || true")
		}
		return lines
	}
	for _, host := range y.hosts {
		y.on(host, "systemctl restart --no-block "+y.serverName())
	}
	for _, host := range y.hosts {
		said := y.on(host, "systemctl start "+y.serverName()+"; journalctl -o short-precise -u zeroagent -u "+y.serverName()+" | grep -E 'may stop|handed over| turn' | tail -4")
		t.Log(said)
		if !strings.Contains(said, "outside the semi-sync set") || strings.Contains(said, "out of turn") {
			t.Errorf("%s has not stopped in its turn", host)
		}
	}
	y.green()

	before := waits()
	y.must(y.lab.Shutdown(y.ctx, y.hosts...))
	y.must(y.lab.PowerOn(y.ctx, y.hosts...))
	if after := waits(); before == "" || after != before {
		t.Errorf("want waits in the restarts, and none in the power-off; before it:\n%s\nafter it:\n%s", before, after)
	}
}

// TestRecoveryOnTheLastHost recovers the keeper that no other host has in its setting join.
func TestRecoveryOnTheLastHost(t *testing.T) {
	onlyLong(t)
	y := &year{operator: newSite(t, false, threeServers...), hosts: threeServers, page: page(t, "start/install.md")}
	y.follow("A new fleet")
	y.green()
	y.on("db1", "cp /etc/zero/zerokeeper.join "+sharedMount)
	y.on("db2", "install -m 640 -g zerokeeper "+sharedMount+"/zerokeeper.join /etc/zero")
	y.onEach(y.hosts, "systemctl stop zerokeeper")
	y.on("db3", "runuser -u zero -- zerokeeper recover --data /var/lib/zero/keeper --alone --yes; systemctl start zerokeeper")
	y.onEach(y.hosts[:2], "zerokeeper reset --data /var/lib/zero/keeper; systemctl start zerokeeper")
	y.onEach(y.hosts[:2], "timeout 60 sh -c 'until [ -e /var/lib/zero/keeper/known-keepers.json ]; do sleep 0.5; done' || { journalctl -n 20 -u zerokeeper; exit 1; }")
	y.on("db3", "zeroctl member list | grep db1; zeroctl member list | grep db2")
}
