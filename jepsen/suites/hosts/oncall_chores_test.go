package hosts

import (
	"context"
	"fmt"
	"slices"
	"strings"
)

// relayAdded opens the relay port of an installed host.
func (y *year) relayAdded() {
	if events := y.on("db1", "zeroctl events --last 0 --request ConfigPush"); strings.Contains(events, "code=2113") {
		y.Errorf("successful commands have logged a refused push:\n%s", events)
	}
	y.types("extras/services.md", "A first service")
	y.on("db2", "zeroctl node list | grep 'db2.*online'; zeroctl setup --relay --yes 2>&1 | grep 'Nothing to do'")
	if !*long {
		return
	}
	y.on("db3", "echo 'frame-listen: "+y.lab.Addr("db3")+":4999' >>/etc/zero/zeroproxy.yaml; systemctl restart zeroproxy")
	y.names("zeroctl setup --relay")
	y.on("db3", "zeroctl setup --relay --yes; zeroctl node list | grep :4999")

	y.must(y.lab.Add(y.ctx, "p1"))
	y.on("p1", "apt-get install --yes ./zero_*.deb")
	y.on("p1", printedJoin.FindString(y.on("db1", "zeroctl invite"))+" --roles proxy --relay --yes; zeroctl node list | grep 'p1.*online'; zeroctl leave --yes")
	y.on("db1", "! zeroctl node list | grep p1")
}

// reloadInZabbix reloads a proxy that has a session, while a keeper plays the Zabbix server. The old process must get no host.
func (y *year) reloadInZabbix() {
	if !*long {
		return
	}
	y.on("db2", "systemd-run --unit session "+y.serverName()+" -h db2 -P 6033 -uapp -p'"+y.password+"' -e 'DO SLEEP(100)'")
	y.shows("zeroctl proxy sessions | grep -i sleep")
	y.on("db2", "systemctl reload zeroproxy")
	y.on("db3", fmt.Sprintf(`echo 'zabbix-listen: %[1]s:10051' >>/etc/zero/zerokeeper.yaml; systemctl restart zerokeeper
		printf 'zabbix-server: %[1]s\nzabbix-name: zero\n' >>/etc/zero/zeroproxy.yaml
		zeroctl monitor proxy add zero --allow %[1]s; systemctl restart zeroproxy`, y.lab.Addr("db3")))
	y.shows("zeroctl monitor registration list | grep zero-proxy-main-db3")
	y.on("db2", "zeroctl proxy list | grep db2~; systemctl stop session")
	y.prints("db1", "zeroctl monitor registration list | grep -c ^zero-proxy-main-db", "3")
	y.on("db3", `sed -i /^zabbix-/d /etc/zero/zero{keeper,proxy}.yaml; zeroctl monitor proxy remove zero; systemctl restart zerokeeper zeroproxy`)
}

// shows waits until a script succeeds at the operator's desk.
func (y *year) shows(script string) {
	y.Helper()
	y.eventually(greenWithin, script, func(ctx context.Context) error {
		_, err := y.lab.Run(ctx, y.at(), script)
		return err
	})
}

// withoutReplicas freezes both replicas' servers, and writes on by the command that status names.
func (y *year) withoutReplicas() {
	primary := y.primary()
	replicas := slices.DeleteFunc(slices.Clone(y.hosts), func(host string) bool { return host == primary })
	onReplicas := func(script string) {
		y.must(each(replicas, func(host string) error {
			_, err := y.lab.Run(y.ctx, host, script)
			return err
		}))
	}
	y.during("writes without replicas", cost{}, func() {
		onReplicas("systemctl kill --signal STOP " + y.serverName())
		y.names("zeroctl group write-alone")
		y.types("troubleshooting.md", "Both replicas are down")
		y.writing()
		onReplicas("systemctl kill --signal CONT " + y.serverName())
	})
	y.on(primary, "zeroctl group write-alone orders --for 0")
}
