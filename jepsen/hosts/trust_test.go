package hosts

import (
	"fmt"
	"strings"
)

// closed checks that the fleet serves the operator's identity, and nobody without one.
func (o *operator) closed() {
	o.Helper()
	o.on("ops", `zeroctl trust status -o json > trust.json; grep '"mode": "closed"' trust.json`)
	if said := o.on("ops", "zeroctl --identity none group list 2>&1 && exit 1; [ $? = 4 ]"); !strings.Contains(said, "113") {
		o.Errorf("zeroctl without an identity: %s", said)
	}
}

// sharedHost starts a proxy beside a running keeper, and checks that each daemon reads its own secrets and not the other's.
func (o *operator) sharedHost(install *Page, host string) {
	o.on("ops", fmt.Sprintf("zeroctl trust token proxy %s | ssh %[1]s install -m 640 -g zeroproxy /dev/stdin /etc/zero/zeroproxy.join", host))
	// The proxy's files belong to the user and group zero, as in an installation that was upgraded.
	o.on(host, `umask 077; echo probe-secret > /etc/zero/probe.password; echo app-secret > /etc/zero/app.password
		mkdir /var/lib/zero/proxy; chown zero:zero /etc/zero/*.password /var/lib/zero/proxy`)
	blocks, err := install.Section("Proxies")
	if err != nil {
		o.Fatal(err)
	}
	o.on(host, blocks[0].Script)
	o.on("ops", "until mariadb --host="+o.lab.Addr(host)+" --user=app --password=app-secret --execute='SELECT 1'; do sleep 0.2; done")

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
	o.green()
}
