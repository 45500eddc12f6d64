package hosts

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/zerokeeper/zero/transport"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/trust"
)

// closed checks that the fleet serves the operator's identity, and nobody without one.
func (o *operator) closed() {
	o.Helper()
	o.on("ops", `zeroctl trust status -o json > trust.json; grep '"mode": "closed"' trust.json`)
	if said := o.on("ops", "zeroctl --identity none group list 2>&1 && exit 1; [ $? = 4 ]"); !strings.Contains(said, "113") {
		o.Errorf("zeroctl without an identity: %s", said)
	}
}

// callers gives identities to a person and to a program, as docs/operate/security.md and docs/reference/apis.md say.
func (o *operator) callers() {
	o.on("ops", `
		ssh p1 zeroctl trust request | zeroctl trust issue viewer alice | ssh p1 zeroctl trust accept
		ssh p1 zeroctl --keepers 10.0.0.1:7001 member list
		zeroctl bench get --clients 2 --keys 2 --duration 100ms --warmup 0s
		zeroctl bench get --clients 2 --keys 2 --duration 100ms --warmup 0s --consistency stale`)
	refused := func(command string, code api.Code) {
		o.Helper()
		o.prints("p1", "zeroctl --keepers 10.0.0.1:7001 -o json "+command+` > answer || grep -o '"code": [0-9]*' answer`, fmt.Sprintf(`"code": %d`, code))
	}
	refused("brake on --reason test", api.Forbidden)
	o.on("ops", "zeroctl trust revoke viewer alice")
	refused("group list", api.Revoked)

	identity, err := trust.Parse([]byte(o.on("ops", "zeroctl trust issue client billing --prefix billing- --out billing.pem > /dev/null; cat billing.pem")))
	if err != nil {
		o.Fatal(err)
	}
	client, err := transport.NewClient(transport.ClientConfig{
		Endpoints: []string{"10.0.0.1:7001", "10.0.0.2:7001", "10.0.0.3:7001"},
		Hello:     api.HelloRequest{Role: api.RoleClient, ID: "billing"},
		TLS:       identity.ClientTLS(api.RoleKeeper),
	})
	if err != nil {
		o.Fatal(err)
	}
	defer client.Close()
	session := client.NewSession()
	for id, want := range map[string]error{"billing-1": nil, "payroll-1": api.ErrForbidden} {
		var request api.SectionRequest
		request.ID, request.Section, request.Data = []byte(id), []byte("state"), []byte("paid")
		body, err := json.Marshal(request)
		if err == nil {
			_, err = session.Do(o.ctx, api.SectionPut, nil, body)
		}
		if !errors.Is(err, want) {
			o.Errorf("the client billing writes %s: %v, want %v", id, err, want)
		}
	}
}

// sharedHost starts a proxy beside a running keeper, and checks that each daemon reads its own secrets and not the other's.
func (o *operator) sharedHost(host string) {
	o.on("ops", fmt.Sprintf("zeroctl trust token proxy %s | ssh %[1]s install -m 640 -g zeroproxy /dev/stdin /etc/zero/zeroproxy.join", host))
	// The proxy's files belong to the user and group zero, as in an installation that was upgraded.
	o.on(host, `umask 077; echo probe-secret > /etc/zero/probe.password; echo app-secret > /etc/zero/app.password
		mkdir /var/lib/zero/proxy; chown zero:zero /etc/zero/*.password /var/lib/zero/proxy`)
	blocks, err := page(o.T, "by-hand/install.md").Section("Proxies")
	if err != nil {
		o.Fatal(err)
	}
	o.on(host, blocks[0].Script)
	o.on("ops", "apt-get install --yes mariadb-client; until mariadb --host="+o.lab.Addr(host)+" --user=app --password=app-secret --execute='SELECT 1'; do sleep 0.2; done")

	// "as" runs a command with a daemon's mounts, user and groups. The kernel guards /proc/PID/root and mem by the rule of ptrace.
	o.prints(host, `
		as() {
			local pid=$(pidof $1); shift
			ids() { awk -v key=$1: '$1 == key { $1 = ""; print }' /proc/$pid/status | xargs | tr ' ' ,; }
			nsenter --target $pid --mount setpriv --no-new-privs --reuid $(ids Uid | cut -d, -f2) --regid $(ids Gid | cut -d, -f2) --groups $(ids Groups) "$@"
		}
		for owner in keeper proxy; do
			pid=$(pidof zero$owner)
			keys=$(find /var/lib/zero/$owner/trust -name identity.pem -o -name ca.key)
			[ -n "$keys" ]
			for file in /etc/zero/zero$owner.join /var/lib/zero/$owner $keys $(printf "/proc/$pid/root%s " $keys) /proc/$pid/{mem,environ}; do
				for reader in keeper proxy; do
					if as zero$reader sh -c ": < $file" 2> /dev/null; then
						[ $reader = $owner ] || echo "the $reader opens $file"
					elif [ $reader = $owner ] && [ $file != /proc/$pid/mem ]; then
						echo "the $reader cannot open its own $file"
					fi
				done
			done
		done`, "")

	o.on(host, "systemctl disable --now zeroproxy")
	o.on("ops", "zeroctl trust revoke proxy "+host)
}
