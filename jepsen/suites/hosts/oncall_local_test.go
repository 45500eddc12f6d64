package hosts

import (
	"context"
	"fmt"
	"strings"
	"time"
)

const webHost = "web1"

// localProxy gives a web host its own proxy. Its clients run as nobody, and name only localhost.
func (y *year) localProxy() {
	y.must(y.lab.Add(y.ctx, webHost))
	y.on(webHost, "apt-get install --yes --no-install-recommends mariadb-client-core")
	y.types("proxy/addresses.md", "A proxy on the application's host")
	y.on(webHost, `test "$(ls /etc/zero | grep -c 'operator\|\.join')" = 0; test "$(ss -Hltnp | grep zeroproxy | grep -vc 127.0.0.1:)" = 0`)
	y.on(webHost, y.webQuery("localhost", "app", "CREATE TABLE web (id INT PRIMARY KEY)"))
	y.on(webHost, "cd /var/lib/zero/proxy/fleet-secrets; test ! -e orders.password-key; grep -qx '617070=[0-9a-f]*' orders.check-key") // only for app
	y.on(webHost, "systemctl reload zeroproxy")
	y.whileWebWrites("a switchover", func() { y.switchTo(y.other(y.primary())) })
	if *long {
		y.localProxyInTrouble()
	}
	y.on(webHost, y.webQuery("127.0.0.1", "app", "DROP TABLE web"))
	y.on(webHost, "zeroctl leave --yes; test ! -L /run/mysqld/mysqld.sock")
	y.soon(y.at(), `list=$(zeroctl proxy list); [[ $list != *web1* ]]`)
	y.must(y.lab.CutPower(webHost))
}

func (y *year) localProxyInTrouble() {
	y.green()
	y.on(y.primary(), fmt.Sprintf(`%s -e "CREATE USER owned IDENTIFIED BY '%s'; GRANT SELECT ON shop.* TO owned"`, y.serverName(), y.password))
	owned := y.webQuery("localhost", "owned", "SELECT 1")
	y.whileWebWrites("rotations", func() { y.on(y.at(), "zeroctl trust rotate-keys; zeroctl secret rotate") })
	y.on(webHost, "{ "+owned+" 2>&1 || true; } | grep 'Access denied'")
	y.on(webHost, "apt-get install --yes --reinstall ./zero_*.deb")
	y.on(y.at(), "zeroctl proxy list | grep 'local, for app'")

	y.on(y.at(), "zeroctl user replay app") // or the write in flight gets error 1180, as at every proxy
	desk, lost := y.desk, y.primary()
	y.desk = y.other(lost)
	y.whileWebWrites("a power cut of the primary", func() { y.lose(func(string) { y.must(y.lab.CutPower(lost)) }) })
	y.must(y.lab.PowerOn(y.ctx, lost))
	y.green()
	y.desk = desk
	y.on(y.at(), "zeroctl user replay app --off")

	y.must(y.lab.CutPower(webHost))
	y.soon(y.at(), "zeroctl status -o json >status; grep local-proxy-trouble status")
	line := printedJoin.FindString(y.on(y.at(), "zeroctl invite --replace web1 --application app,owned --yes"))
	y.must(y.lab.PowerOn(y.ctx, webHost))
	y.soon(webHost, "{ zeroctl status || true; } | grep revoked")
	y.on(webHost, "zeroctl leave --yes; touch /usr/libexec/mysqld; "+line+" --dry-run >plan; rm /usr/libexec/mysqld; grep 127.0.0.1:6033 plan; test $(grep -c Link plan) = 0")
	y.on(webHost, line+" --yes; "+owned)
	y.must(y.lab.Reboot(y.ctx, webHost))
	y.soon(webHost, "zeroctl status; "+owned)
}

func (y *year) soon(host, script string) {
	y.Helper()
	y.eventually(time.Minute, script, func(ctx context.Context) error {
		_, err := y.lab.Run(ctx, host, script)
		return err
	})
}

// webClient is a command that runs its input on one connection, and ends at the first error.
func (y *year) webClient(host, user string) string {
	return fmt.Sprintf("setpriv --reuid nobody --regid nogroup --clear-groups mariadb --no-defaults --skip-reconnect -nN -h %s -u %s -p'%s' shop", host, user, y.password)
}

func (y *year) webQuery(host, user, statement string) string {
	return y.webClient(host, user) + " -e '" + statement + "'"
}

// whileWebWrites requires that one connection inserts rows throughout an event, without an error or a lost row.
func (y *year) whileWebWrites(what string, event func()) {
	y.Helper()
	const statements = `echo "DELETE FROM web; SELECT 'begun';"; n=1
	until [ -e /tmp/web.stop ]; do echo "INSERT INTO web VALUES ($((n++)));" || exit; sleep 0.05; done
	echo "INSERT INTO web VALUES ($n); SELECT CONCAT('missing: ', $n - COUNT(*), ' of $n') FROM web;"`
	script := "exec >/tmp/web.log 2>&1; { " + statements + "; } | " + y.webClient("localhost", "app") + "; echo ended"
	y.on(webHost, "rm -f /tmp/web.*; cat >/tmp/web.sh <<'END'\n"+script+"\nEND\nsystemd-run --collect bash /tmp/web.sh")
	y.soon(webHost, "test -s /tmp/web.log")
	event()
	y.soon(webHost, "touch /tmp/web.stop; grep ended /tmp/web.log")
	said := y.on(webHost, "cat /tmp/web.log")
	y.Logf("the web host's client during %s: %q", what, said)
	if !strings.Contains(said, "missing: 0 of") {
		y.Error("it saw an error, or lost a row")
	}
}
