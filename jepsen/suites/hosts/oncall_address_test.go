package hosts

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// changedAddress moves the primary's host. With -long every host moves in every way. No server may need a clone.
func (y *year) changedAddress() {
	const clones = "zeroctl clone status -o json | grep -c '\"id\"'"
	before, primary := y.on("db1", clones), y.primary()
	replica := y.other(primary)
	y.servedAddresses(replica)
	if *long {
		y.everyMove(primary, replica)
	} else {
		y.moves("the primary loses its address, and takes a name", replica, func() {
			y.must(y.lab.Readdress(y.ctx, primary, y.lab.Spare(1)))
			y.resolve(primary, y.lab.Spare(1))
			y.move(primary, primary)
		})
	}
	if after := y.on("db1", clones); after != before {
		y.Errorf("%s clones before the moves, and %s after them", before, after)
	}
}

func (y *year) everyMove(primary, replica string) {
	y.moves("a replica boots with another address", primary, func() {
		y.must(y.lab.Readdress(y.ctx, replica, y.lab.Spare(1)))
		y.must(y.lab.Reboot(y.ctx, replica))
		y.on(replica, "systemctl is-system-running --wait; systemctl is-active zerokeeper zeroagent zeroproxy "+y.serverName())
		y.names("zeroctl setup --address " + y.lab.Spare(1))
		y.move(replica, y.lab.Spare(1))
	})
	y.moves("the primary loses its address", replica, func() {
		y.must(y.lab.Readdress(y.ctx, primary, y.lab.Spare(2)))
		y.move(primary, y.lab.Spare(2))
	})
	y.moves("all hosts lose their addresses", "", func() {
		var keepers []string
		for i, host := range y.hosts {
			y.must(y.lab.Readdress(y.ctx, host, y.lab.Spare(10+i)))
			keepers = append(keepers, y.lab.Addr(host)+":7001")
		}
		y.on("db1", "{ zeroctl setup --yes --address "+y.lab.Addr("db1")+" 2>&1 || true; } | grep 'nothing was changed.*--keepers'")
		y.must(each(y.hosts, func(host string) error {
			_, err := y.lab.Run(y.ctx, host, "zeroctl setup --yes --address "+y.lab.Addr(host)+" --keepers "+strings.Join(keepers, ","))
			return err
		}))
	})
	named := y.primary()
	y.resolve(named, y.lab.Addr(named))
	y.moves("the primary takes a name, and the command is interrupted", y.other(named), func() {
		y.on(named, "zeroctl setup --yes --address "+named+" & while systemctl is-active -q zeroagent; do kill -0 $!; sleep 0.1; done; kill -9 $!")
		y.move(named, named)
	})
	y.moves("a host with a name changes its IP address", y.other(named), func() {
		y.must(y.lab.Readdress(y.ctx, named, y.lab.Spare(3)))
		y.resolve(named, y.lab.Spare(3))
		y.must(y.lab.Reboot(y.ctx, named))
	})
}

// resolve gives a name its IP address on the other hosts. On its own host it has only Debian's 127.0.1.1.
func (y *year) resolve(name, ip string) {
	for _, host := range y.hosts {
		at := ip
		if host == name {
			at = "127.0.1.1"
		}
		y.on(host, fmt.Sprintf(`sed -i -e '1a %s %s' -e '/ %[2]s$/d' /etc/hosts`, at, name))
	}
}

func (y *year) move(host, address string) {
	y.Helper()
	said := y.typesWith(strings.NewReplacer("db3", host, "10.0.0.33", address), "operate/hosts.md", "A new address")
	if strings.Contains(said, "is not healthy") {
		y.Log(said)
	}
	y.on(host, "zeroctl setup --dry-run --address "+address+" | grep 'Nothing to do'")
}

// moves runs an event while clients write at one proxy, if any. Then every proxy must serve.
func (y *year) moves(what, proxy string, event func()) {
	y.Helper()
	if proxy != "" {
		y.must(y.clients.start(y.operator, proxy+":6033"))
		y.writing()
	}
	began := time.Now()
	event()
	y.settled()
	for _, c := range y.clients.writing {
		what += "; " + c.since(began).String()
	}
	y.Logf("%s; %.0f s", what, time.Since(began).Seconds())
	y.clients.stop()
	y.linkEncrypted(true)
}

// servedAddresses gives a host further addresses. Its ports answer on loopback and on a floating one, and not on a public one.
func (y *year) servedAddresses(host string) {
	const public = "192.0.2.77"
	floating := y.lab.Spare(50)
	y.must(y.lab.inNetwork(y.ctx, host, fmt.Sprintf(`ip addr add %[1]s/32 dev eth0; ip addr add %[2]s/32 dev eth0
for ip in 127.0.0.1 %[1]s; do head -c 1 </dev/tcp/$ip/6033 >/dev/null; done
for port in 6033 7001 7101 7201 7302; do
	said=$(timeout 4 head -c 1 </dev/tcp/%[2]s/$port) && [ -z "$said" ] || { echo "$port is served"; exit 1; }
done
ip addr del %[1]s/32 dev eth0; ip addr del %[2]s/32 dev eth0`, floating, public)))
}

// TestMySQLOverIPv6 installs hosts that have only IPv6, and that MySQL's clone therefore needs names for.
func TestMySQLOverIPv6(t *testing.T) {
	onlyLong(t)
	y := &year{hosts: []string{"db1", "db2", "db3"}}
	y.operator = newSite(t, true, y.hosts...)
	for i, host := range y.hosts {
		ip := fmt.Sprint("fd00::", i+1)
		y.must(y.lab.inNetwork(y.ctx, host, "echo 0 >/proc/sys/net/ipv6/conf/all/disable_ipv6; ip -4 addr flush dev eth0; ip addr add "+ip+"/64 dev eth0 nodad"))
		y.resolve(host, ip)
	}
	line := printedJoin.FindString(y.on("db1", "zeroctl setup --group orders --yes"))
	y.on("db2", line+" --yes")
	y.on("db3", line+" --yes --address db3")
	y.green()
	y.shows("zeroctl switchover orders --to db3:3306 --reason test")
	y.green()
	if primary := y.primary(); primary != "db3" {
		t.Errorf("the primary is %s", primary)
	}
}
