package hosts

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
)

func TestRehearsalOfLostSite(t *testing.T)      { rehearsalOfLostSite(t, false) }
func TestMySQLRehearsalOfLostSite(t *testing.T) { rehearsalOfLostSite(t, true) }

// rehearsalOfLostSite rebuilds the fleet of db1 on db2, in the same subnet, while db1 goes on.
func rehearsalOfLostSite(t *testing.T, mysql bool) {
	onlyLong(t)
	const (
		holds  = "ip address | grep " + serviceIP + "/"
		lacks  = "if " + holds + "; then exit 1; fi"
		status = "(zeroctl status || true) | xargs -d '\\n' | tr -s ' ' | tee /dev/stderr | grep "
		owner  = "cat " + storageMount + "/orders/owner.json"
	)
	i := newInstaller(t, mysql, "db1", "db2")
	url, calls := i.countCalls("db2")
	i.run("db1", "apt-get install --yes keepalived; zeroctl setup --group orders --yes --service-address "+serviceIP)
	i.on("db1", addApp+"\nzeroctl notify add ping "+url+"; zeroctl notify add webhook "+url)
	i.on("db1", "zeroctl backup enable orders --drill-every 0 --storage "+storageMount+"; cp /etc/zero/zerokeeper.join /mnt/shared")
	i.comesToPass("db1", "zeroctl backup fetch orders --force --snapshot keepers.snap")
	original := i.on("db1", owner)
	// Without db1's packets, db2 sees what it would see in a gap of its own link.
	gap := func(meanwhile string) {
		i.must(i.lab.inNetwork(i.ctx, "db1", "tc qdisc replace dev eth0 root pfifo limit 0"))
		i.on("db2", meanwhile)
		i.must(i.lab.inNetwork(i.ctx, "db1", "tc qdisc del dev eth0 root"))
	}
	const waitsInVain = "for n in {1..35}; do " + lacks + "; sleep 0.2; done"

	blocks, err := page(t, "backup/disaster-recovery.md").Section("A lost site")
	i.must(err)
	_, last, _ := strings.Cut(i.run("db2", "apt-get install --yes keepalived; cp /mnt/shared/zerokeeper.join .\n"+blocks[0].Script), "\nDone.\n")
	t.Log(printedToken.ReplaceAllString(last, "TOKEN"))
	if !strings.Contains(last, "zeroctl backup adopt orders") {
		t.Error("the rebuild's last lines do not name backup adopt")
	}
	gap(waitsInVain)
	t.Log(i.on("db2", status+"'restored from backups.*backup adopt'"))
	i.on("db2", "zeroctl user add app --database shop | grep host="+i.lab.Addr("db2"))
	i.changesNothing("db2", "zeroctl backup enable orders", 4, "zeroctl backup adopt")
	if n := calls.Load(); n > 0 {
		t.Errorf("the copy has called the receivers %d times", n)
	}

	i.on("db2", "(zeroctl backup adopt orders --storage /unmounted --yes 2>&1 || true) | grep 'but not the archive'")
	i.eventually(greenWithin, "a ping of the adopted site", func(context.Context) error {
		if calls.Load() == 0 {
			return errors.New("no call")
		}
		return nil
	})
	i.comesToPass("db2", status+"'outside this fleet'")
	gap(waitsInVain)
	gap("timeout 120 sh -c 'until " + holds + "; do sleep 0.2; done'")
	i.on("db2", untilReleased)
	i.on("db1", holds)
	i.prints("db1", owner, original)

	i.must(i.lab.CutPower("db1"))
	i.on("db2", "zeroctl backup adopt orders --yes | grep 'now belongs'")
	i.sql("db2", "CREATE TABLE shop.later (id INT PRIMARY KEY)") // an archived write proves to later keepers whose archive it is
	i.comesToPass("db2", "zeroctl backup create orders")
	i.comesToPass("db2", status+"'held by db2'")

	// Keepers that are restored under a living fleet need no adoption, and the address stays.
	i.on("db2", `zeroctl snapshot save living.snap; systemctl stop zerokeeper; find /var/lib/zero/keeper -mindepth 1 -delete
		zerokeeper restore --snapshot living.snap; chown --recursive zero:zerokeeper /var/lib/zero/keeper; systemctl start zerokeeper
		for n in {1..300}; do `+holds+`; zeroctl notify test webhook && exit; sleep 0.2; done; exit 1`)
	i.comesToPass("db2", "zeroctl backup create orders")
}

// countCalls starts a receiver on the applications' host, and counts the requests of one host.
func (i *installer) countCalls(host string) (url string, _ *atomic.Int32) {
	calls, from := new(atomic.Int32), i.lab.Addr(host)+":"
	ln, err := net.Listen("tcp", "10.0.0.254:0")
	i.must(err)
	server := &httptest.Server{Listener: ln, Config: &http.Server{Handler: http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if strings.HasPrefix(r.RemoteAddr, from) {
			calls.Add(1)
		}
	})}}
	server.Start()
	i.Cleanup(server.Close)
	return server.URL + "/zero", calls
}
