package hosts

import (
	"context"
	"os"
	"path/filepath"
	"testing"

	"github.com/zerokeeper/zero/jepsen/fleet"
)

// debianPackage returns the package in ZERO_BIN. Without that variable the package is built first.
func debianPackage(t *testing.T, ctx context.Context, f *fleet.Fleet) string {
	t.Helper()
	dir := os.Getenv("ZERO_BIN")
	if dir == "" {
		root, err := filepath.Abs("../../..")
		if err != nil {
			t.Fatal(err)
		}
		if res, err := f.Run(ctx, "make", "-C", root, "package"); err != nil || res.Code != 0 {
			t.Fatalf("make package failed without a network; run make hosts: %v: %s", err, res.Stderr)
		}
		dir = filepath.Join(root, "bin")
	}
	found, err := filepath.Glob(filepath.Join(dir, "zero_*.deb"))
	if err != nil || len(found) != 1 {
		t.Fatalf("want one package in %s, from make package: %q, %v", dir, found, err)
	}
	return found[0]
}

// prints requires a script to succeed and to print exactly want, on both streams together.
func (o *operator) prints(host, script, want string) {
	o.Helper()
	if got := o.on(host, "exec 2>&1\n"+script); got != want {
		o.Errorf("on %s: %s\nprinted %q, want %q", host, script, got, want)
	}
}

// freshPackage checks a host that has the package and no settings.
func (o *operator) freshPackage(host string) {
	o.prints(host, "systemctl show --value -p ActiveState,UnitFileState zero{keeper,proxy,agent} | sort -u | xargs", "disabled inactive")
	o.prints(host, "systemd-analyze verify --recursive-errors=no zero{keeper,proxy,agent}.service", "") // a bad key is only a warning
	o.on(host, "for unit in mariadb{,-extra}.socket; do grep -q '^Condition.*=!.*/zeroagent.service$' /usr/lib/systemd/system/$unit.d/zero.conf; done")
	o.on(host, `for p in zero{keeper,proxy,agent,ctl}; do . /usr/share/bash-completion/completions/$p; complete -p $p; done
		for p in zero{keeper,proxy,agent,ctl}; do zgrep -i "^\.TH .*$p" /usr/share/man/man1/$p.1.gz; done
		cd /usr/share/zero/examples
		for p in zero{keeper,proxy,agent}; do $p settings show --config $p.yaml; done
		zeroctl config validate cluster.yaml
		ls ../prometheus/alerts.yml ../grafana/zero.json`)
	for _, service := range []string{"zerokeeper", "zeroproxy", "zeroagent"} {
		// Without settings it must exit with 64 and stay down.
		o.prints(host, "systemctl start "+service+" 2>/dev/null || systemctl show -p ActiveState,ExecMainStatus,NRestarts "+service+" | sort | xargs",
			"ActiveState=failed ExecMainStatus=64 NRestarts=0")
	}
	o.on(host, "systemctl reset-failed")
}

// rights checks that the daemons run under their units' restrictions.
func (o *operator) rights() {
	for host, service := range map[string]string{"k1": "zerokeeper", "p1": "zeroproxy"} {
		o.prints(host, "pid=$(pidof "+service+"); stat -c %U /proc/$pid; [ ! -w /proc/$pid/root/etc ]", "zero")
	}
	o.prints("db1", "pid=$(pidof -s zeroagent); grep NoNewPrivs /proc/$pid/status", "NoNewPrivs:\t1")
}

// reinstall runs the package's upgrade scripts on a keeper's host. The keeper must keep running.
func (o *operator) reinstall(host string) {
	pid := o.on(host, "pidof zerokeeper")
	o.on(host, "apt-get install --yes --reinstall ./zero_*.deb")
	o.prints(host, "pidof zerokeeper", pid)

	// On a proxy's host the upgrade reloads. Wrong settings fail a reload, and the service goes on.
	old := o.on("p1", "pidof zeroproxy")
	o.on("p1", "cp /etc/zero/zeroproxy.yaml good.yaml; echo 'drain-timeout: 0s' >> /etc/zero/zeroproxy.yaml")
	o.prints("p1", "systemctl reload zeroproxy >/dev/null 2>&1 || echo failed; cat good.yaml > /etc/zero/zeroproxy.yaml", "failed")
	o.on("p1", "apt-get install --yes --reinstall ./zero_*.deb")
	o.on("p1", "until journalctl -u zeroproxy --grep 'a new process has the ports'; do sleep 0.2; done; kill "+old+" || true; while [ -e /proc/"+old+" ]; do sleep 0.1; done")
	o.on("p1", "systemctl is-active zeroproxy; systemctl reload zeroproxy")
	// The restart ends every process, so the later drills meet none that is left from a reload.
	o.drill("a restart after reloads", noProxy, func() { o.on("p1", "systemctl restart zeroproxy") })
}

// purge removes the package under a running keeper. The keeper must stop, and its files must stay.
func (o *operator) purge(host string) {
	o.on(host, "systemctl is-active zerokeeper; apt-get purge --yes zero; [ ! -e /usr/bin/zerokeeper ]; ! pidof zerokeeper")
	o.prints(host, "stat -c %U /var/lib/zero/keeper/raft.db /etc/zero/zerokeeper.yaml", "zero\nroot")
}

// backup backs up a keeper. The long run also restores the keepers.
func (o *operator) backup() {
	operating, runbook := o.guide("operate/hosts.md#back-up-the-keepers", onKeepers), o.guide("runbook.md#restore-the-keepers", onKeepers)
	o.drill("a backup", 0, func() { typed(o.T, o.ctx, o.lab, operating, "Back up the keepers") })
	if !*long {
		return
	}
	o.drill("a restore", noProxy, func() { typed(o.T, o.ctx, o.lab, runbook, "Restore the keepers") })
	for _, b := range runbook.Untyped() {
		o.Errorf("the commands of %s were not run", b)
	}
}
