package mirror

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/testkit"
)

// client is a real client and the script that plays with it.
type client struct {
	name string
	// soak: it needs packages of other suites or big downloads, so it plays only with ZERO_MIRROR=all.
	soak    bool
	command []string // the first word is a program, or a path from the clients' cache
	needs   []string // files of the clients' cache, or with a whole path of Debian 12's packages
	env     []string
	// pool: the script has a part for the planned switches.
	pool bool
	// flavor is the only one that the client plays with; empty: both.
	flavor string
	// patience bounds a run of the script; 0: scriptTime.
	patience time.Duration
}

// Where .ci/clients.sh puts what is not installed; see there.
var cache = filepath.Join(root, "bin", "clients")

const root = "../../.."

var clients = []client{
	{name: "go-sql-driver", command: []string{"go", "-C", script("gosql"), "run", "."}, pool: true},
	{name: "mysql2", command: []string{"node", script("node/mysql2.js")}, needs: []string{"node/node_modules/mysql2"}, env: nodePath("node"), pool: true},
	{name: "mariadb-node", command: []string{"node", script("node/mariadb.js")}, needs: []string{"node/node_modules/mariadb"}, env: nodePath("node"), pool: true},
	{name: "mysqli", command: []string{"php", "-d", "mysqli.allow_local_infile=1", script("php/mysqli.php")}, pool: true},
	{name: "pdo", command: []string{"php", script("php/pdo.php")}, pool: true},
	{name: "pymysql", command: []string{"/usr/bin/python3", script("python/dbapi.py"), "pymysql"}, pool: true},
	{name: "mariadb-10.11", command: []string{"/usr/bin/python3", script("cli/mariadb.py"), "mariadb"}},
	{name: "mysql", flavor: testkit.FlavorMySQL, command: []string{"/usr/bin/python3", script("cli/mariadb.py"), mysqlClient}, needs: []string{mysqlClient}},
	{name: "mysqlclient", soak: true, command: []string{"/usr/bin/python3", script("python/dbapi.py"), "MySQLdb"}, pool: true},
	{name: "connector-python", soak: true, command: []string{"/usr/bin/python3", script("python/dbapi.py"), "mysql.connector"}, needs: []string{"sid/usr/lib/python3/dist-packages/mysql"},
		env: []string{"PYTHONPATH=" + absolute(filepath.Join(cache, "sid/usr/lib/python3/dist-packages"))}, pool: true},
	{name: "connector-j", soak: true, command: []string{"java", "-cp", connectorJ, script("java/Mirror.java")}, needs: []string{connectorJ}, pool: true},
	{name: "mysql-connector-j", flavor: testkit.FlavorMySQL, soak: true, command: []string{"java", "-cp", mysqlConnectorJ, script("java/Mirror.java"), "mysql"}, pool: true},
	{name: "mariadb-11.8", soak: true, command: append([]string{"/usr/bin/python3", script("cli/mariadb.py")}, foreign("trixie", "usr/bin/mariadb")...), needs: []string{"trixie/usr/bin/mariadb"}},
	{name: "knex", soak: true, command: []string{"node", script("orm/knex.js")}, needs: []string{"orm/node_modules/knex"}, env: nodePath("orm")},
	{name: "sequelize", soak: true, command: []string{"node", script("orm/sequelize.js")}, needs: []string{"orm/node_modules/sequelize"}, env: nodePath("orm")},
}

const connectorJ = "/usr/share/java/mariadb-java-client.jar"

var (
	mysqlClient = absolute(testkit.MySQLProgram("mysql"))
	// mysqlConnectorJ is the class path of MySQL's Connector/J. Debian has no package of it, so it plays only if the variable is set.
	mysqlConnectorJ = os.Getenv("ZERO_CONNECTOR_J")
)

// foreign runs a program of another suite of Debian, with that suite's loader and libraries.
func foreign(suite, program string) []string {
	dir := absolute(filepath.Join(cache, suite))
	return []string{filepath.Join(dir, "usr/lib64/ld-linux-x86-64.so.2"), "--library-path", filepath.Join(dir, "usr/lib/x86_64-linux-gnu"), filepath.Join(dir, program)}
}

func script(name string) string { return absolute(filepath.Join("clients", name)) }

func nodePath(dir string) []string {
	return []string{"NODE_PATH=" + absolute(filepath.Join(cache, dir, "node_modules"))}
}

// absolute: scripts run in the fleet's directory.
func absolute(path string) string {
	whole, err := filepath.Abs(path)
	if err != nil {
		panic(err) // the working directory is gone
	}
	return whole
}

// playing are the clients of this run. One that is missing is skipped, and says so; in CI it fails the test.
func playing(t *testing.T, flavor string, names []string) []client {
	t.Helper()
	ci, err := strconv.ParseBool(os.Getenv("CI"))
	ci = ci && err == nil
	var list []client
	for _, c := range clients {
		if c.soak && os.Getenv("ZERO_MIRROR") != "all" || c.flavor != "" && c.flavor != flavor || names != nil && !slices.Contains(names, c.name) {
			continue
		}
		if c.name == "mysql-connector-j" && mysqlConnectorJ == "" {
			t.Logf("NOT TESTED: %s, because ZERO_CONNECTOR_J names no jar", c.name)
			continue
		}
		err := c.missing()
		switch {
		case err == nil:
			list = append(list, c)
		case ci:
			t.Errorf("%s is missing, and in CI nothing is skipped: %v", c.name, err)
		default:
			t.Logf("NOT TESTED: %s is missing, make deps clients installs it: %v", c.name, err)
		}
	}
	if len(list) == 0 {
		t.Fatal("no client is installed: this shows nothing")
	}
	return list
}

func (c client) missing() error {
	if _, err := exec.LookPath(c.command[0]); err != nil {
		return err
	}
	for _, file := range c.needs {
		if !filepath.IsAbs(file) {
			file = filepath.Join(cache, file)
		}
		if _, err := os.Stat(file); err != nil {
			return err
		}
	}
	return nil
}
