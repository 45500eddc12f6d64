package hosts

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/agent/mysql"
)

// existingAccounts logs in with accounts whose passwords zero was never told. The servers begin as an earlier release leaves them.
func (y *year) existingAccounts() {
	client, primary := y.serverName(), y.primary()
	remove := ""
	for _, name := range []string{"login_accounts", "keyed_native", "keyed_sha2"} {
		remove += mysql.Unlogged(mysql.Flavor(client), "DROP PROCEDURE zero_checks.zero_"+name) + ";"
	}
	remove += mysql.Unlogged(mysql.Flavor(client), "REVOKE EXECUTE ON zero_checks.* FROM zero_probe")
	y.everywhere(client + " <<'END'\n" + remove + "\nEND")
	var names, created []string
	for i := 1; i <= 40; i++ {
		names, created = append(names, fmt.Sprint("legacy", i)), append(created, fmt.Sprintf("legacy%d IDENTIFIED BY 'secret-%[1]d'", i))
	}
	all := strings.Join(names, ", ")
	y.on(primary, fmt.Sprintf(`%s -e "CREATE USER %s; GRANT ALL ON shop.* TO %s"`, client, strings.Join(created, ", "), all))
	y.everywhere(`timeout 60 sh -c 'until ` + client + ` -e "SHOW GRANTS FOR zero_probe" | grep -q "zero_checks.*zero_probe"; do sleep 0.2; done' ||
		{ journalctl -u zeroagent -n 20 --no-pager; false; }`)

	logIn := client + " -h db2 -P 6033 -u legacy$i -psecret-$i shop -Ne 'SELECT CURRENT_USER()'"
	y.on("db3", "for i in $(seq 40); do "+logIn+" | grep -x legacy$i@%; done")
	y.types("proxy/users.md", "Options for an existing account")
	// Without TLS this client sends no password, so the new process must have it from the old one.
	clear := map[string]string{"mariadb": " --skip-ssl", "mysql": " --ssl-mode=DISABLED"}[client]
	y.on("db2", "systemctl reload zeroproxy; i=1; "+logIn+clear)
	if y.mysql {
		y.publicKeyFile()
	} else {
		y.accountForOneHost()
	}
	y.administratorsAccount()
	y.on(y.at(), "zeroctl user list | grep 'legacy1 .*on the servers.*yes'; zeroctl user remove legacy1 --drop-account --yes")
	y.on(primary, client+" -e 'DROP USER IF EXISTS "+all+"'")
}

// publicKeyFile logs in without TLS at each proxy after its restart, with the public key of the first primary.
func (y *year) publicKeyFile() {
	key := y.on("db1", `tr -d "\\0" </var/lib/mysql/public_key.pem`)
	for _, host := range y.hosts {
		y.on(host, "cat >public.pem <<'END'\n"+key+"\nEND\nsystemctl restart zeroproxy")
		y.soon(host, "mysql -h "+host+" -P 6033 -u legacy2 -psecret-2 --ssl-mode=DISABLED --server-public-key-path=public.pem -e 'DO 1'")
	}
}

// accountForOneHost follows the remedy that zeroctl status gives for an account of db3, which comes through the proxy of db2.
func (y *year) accountForOneHost() {
	account := "cron@'" + y.lab.Addr("db3") + "'"
	y.on(y.primary(), `mariadb -e "CREATE USER `+account+` IDENTIFIED BY 'cron-secret'"`)
	logIn := "mariadb -h db2 -P 6033 -u cron -pcron-secret -e 'DO 1'"
	y.soon("db3", "{ "+logIn+" 2>&1 || true; } | grep 'does not cover the proxy'")
	y.soon("db3", "zeroctl status >status || true; grep 'cron.*setup --client-address' status")
	y.on("db1", "zeroctl setup --yes --client-address")
	y.soon("db3", logIn)
	y.on("db1", "if "+logIn+"; then echo 'another host logs in'; false; fi")
	y.listsOnly(y.hosts...)
	y.green()
	y.on("db1", "zeroctl setup --yes --client-address=false")
	y.on(y.primary(), `mariadb -e "DROP USER `+account+`"`)
	y.soon("db2", `test -z "$(mariadb -Ne 'SELECT @@proxy_protocol_networks')"`)
}

// administratorsAccount runs the REVOKE that a proxy's refusal has for an account with GRANT ALL ON *.*.
func (y *year) administratorsAccount() {
	client, primary := y.serverName(), y.primary()
	y.on(primary, client+` -e "CREATE USER almighty IDENTIFIED BY 'all-secret'; GRANT ALL ON *.* TO almighty"`)
	logIn := client + " -h db2 -P 6033 -u almighty -pall-secret -e 'DO 1'"
	y.soon(primary, "{ "+logIn+" 2>&1 || true; } | grep -oP 'REVOKE [^`]*' >revoke.sql")
	y.on(primary, client+" <revoke.sql")
	y.soon(primary, logIn)
	y.on(primary, "{ "+strings.Replace(logIn, "DO 1", "SET sql_log_bin = 0", 1)+" 2>&1 || true; } | grep 'ERROR 1227'")
	y.on(primary, client+" -e 'DROP USER almighty'")
}

// listsOnly waits until the servers of these hosts believe the PROXY headers of exactly these hosts.
func (y *year) listsOnly(hosts ...string) {
	y.Helper()
	var addresses []string
	for _, host := range hosts {
		addresses = append(addresses, y.lab.Addr(host))
	}
	slices.Sort(addresses)
	for _, host := range hosts {
		y.soon(host, "mariadb -Ne 'SELECT @@proxy_protocol_networks' | tee /dev/stderr | grep -Fx "+strings.Join(addresses, ","))
	}
}

// TestClientAddress keeps client_address on through a local proxy, a lost proxy, a join, a leave and a move.
func TestClientAddress(t *testing.T) {
	onlyLong(t)
	i := newInstaller(t, false, "db1", "db2", "db3", "db4")
	y := &year{operator: i.operator, hosts: threeServers, page: page(t, "start/install.md")}
	y.install()
	y.clients.stop()
	y.on("db1", "zeroctl setup --yes --client-address")
	y.listsOnly(threeServers...)
	y.localProxy()
	y.lostProxy()
	i.run("db1", "zeroctl invite")
	i.run("db4", joinFirst)
	y.listsOnly("db1", "db2", "db3", "db4")
	if y.primary() == "db4" {
		y.switchTo("db1")
	}
	y.on("db4", "zeroctl leave --yes")
	y.prints("db4", "mariadb -Ne 'SELECT @@proxy_protocol_networks'", "")
	y.listsOnly(threeServers...)
	moved := y.other(y.primary())
	y.must(y.lab.Readdress(y.ctx, moved, y.lab.Spare(1)))
	y.move(moved, y.lab.Spare(1))
	y.listsOnly(threeServers...)
	y.green()
}
