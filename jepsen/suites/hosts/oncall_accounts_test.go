package hosts

import (
	"fmt"
	"strings"

	"github.com/zerokeeper/zero/agent/mysql"
)

// existingAccounts logs in with accounts whose passwords zero was never told. The servers begin as an earlier release leaves them.
func (y *year) existingAccounts() {
	client, primary := y.serverName(), y.primary()
	remove := ""
	for _, name := range []string{"accounts", "native", "sha2"} {
		remove += mysql.Unlogged(mysql.Flavor(client), "DROP PROCEDURE zero_checks.zero_login_"+name) + ";"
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
	y.types("proxy/users.md", "Keys for an existing account")
	// Without TLS this client sends no password, so the new process must have it from the old one.
	clear := map[string]string{"mariadb": " --skip-ssl", "mysql": " --ssl-mode=DISABLED"}[client]
	y.on("db2", "systemctl reload zeroproxy; i=1; "+logIn+clear)
	y.on(y.at(), "zeroctl user list | grep 'legacy1 .*on the servers.*yes'; zeroctl user remove legacy1 --drop-account --yes")
	y.on(primary, client+" -e 'DROP USER IF EXISTS "+all+"'")
}
