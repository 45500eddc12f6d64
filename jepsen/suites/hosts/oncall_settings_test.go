package hosts

import (
	"fmt"
	"strings"
)

// groupSettings changes the group's settings, and restarts a replica with a fatal one.
func (y *year) groupSettings() {
	primary := y.primary()
	replica := y.other(primary)
	appliers := map[bool]string{false: "slave_parallel_threads", true: "replica_parallel_workers"}[y.mysql]
	y.shows("said=$(zeroctl status); ! grep -A3 setting- <<<$said")
	y.allRun("@@innodb_buffer_pool_size = 134217728", "0") // setup has sized the first server, or taken its size over

	for setting, want := range map[string]string{
		"max_conections=500": "did you mean max_connections", "sql_mode=NONSENSE": "would not start", `$'sql_mode=\ninit_file=/x'`: "without spaces",
	} {
		y.refusesWith("zeroctl group set orders "+setting, want)
	}
	y.finds(y.types("operate/settings.md", "Change a setting"), "max_connections +500")
	y.on(y.at(), "zeroctl group set orders time_zone=+02:00 thread_stack=900T "+appliers+"=6; zeroctl status")
	y.allRun("@@max_connections, @@time_zone, @@"+appliers, "500 +02:00 6")
	y.shows("[[ $(zeroctl status) = *thread_stack=* ]]")
	y.on(primary, "mysql -e 'SET GLOBAL max_connections = 1000'")

	// The server's program accepts that stack, but no thread can get it.
	y.on(replica, "systemctl restart "+y.serverName()+" || true")
	y.names("did not start with thread_stack=900T")
	y.names("zeroctl group set orders max_connections=1000")
	y.shows("[[ $(zeroctl group set orders) != *pending* ]]")
	y.prints(replica, "mysql -Ne 'SELECT @@max_connections'", "500")
	if *long {
		y.rollSettings()
	}
	y.on(y.at(), "zeroctl group set orders {max_connections,time_zone,thread_stack,back_log,"+appliers+"}=default")
	y.allRun("@@max_connections, @@time_zone, @@"+appliers, "151 SYSTEM 4")
	if *long {
		y.unusualSettings()
	}
}

// unusualSettings checks that zero's own sessions depend on no default.
func (y *year) unusualSettings() {
	limit, value := "max_statement_time", "5"
	if y.mysql {
		limit, value = "max_execution_time", "1000"
	}
	y.on(y.at(), "zeroctl group set orders autocommit=OFF wait_timeout=10 sql_mode=ANSI_QUOTES,NO_BACKSLASH_ESCAPES transaction_isolation=SERIALIZABLE "+limit+"="+value)
	y.green()
	y.on(y.at(), "zeroctl group restart orders") // it ends the old sessions, and switches over
	y.on(y.at(), "zeroctl user add unusual --database unusual")
	y.green()
	y.on(y.at(), "zeroctl user remove unusual --yes")
	y.on(y.at(), "zeroctl group set orders {autocommit,wait_timeout,sql_mode,transaction_isolation,"+limit+"}=default")
}

// rollSettings plays a rolling restart that stops, one that ends, and a fatal value in a file of the operator's.
func (y *year) rollSettings() {
	y.on(y.at(), "zeroctl group set orders thread_stack=900T max_connections=500")
	y.green()
	y.refusesWith("zeroctl group restart orders", "last good settings")
	y.on(y.at(), "zeroctl group set orders back_log=99 thread_stack=default")
	y.green()
	y.on(y.at(), "zeroctl group restart orders")
	y.allRun("@@max_connections, @@back_log", "500 99")
	y.shows("said=$(zeroctl status); ! grep -A3 setting- <<<$said")

	file := fmt.Sprintf("/etc/mysql/%s.conf.d/90-tuning.cnf", y.serverName())
	y.on("db1", `printf '[mysqld]\ninnodb_buffer_pool_size = 1.5G\n' >`+file)
	y.names("'1.5G' to 'innodb_buffer_pool_size'")
	y.on("db1", "rm "+file)
}

func (y *year) allRun(variables, want string) {
	y.Helper()
	for _, host := range y.hosts {
		y.prints(host, "mysql -Ne 'SELECT "+variables+"' | xargs", want)
	}
}

func (y *year) refusesWith(command, want string) {
	y.Helper()
	if said := y.on(y.at(), "! "+command+" 2>&1"); !strings.Contains(said, want) {
		y.Errorf("%s: want %q in: %s", command, want, said)
	}
}
