package testkit

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
)

// The flavours of database servers, as zero's configuration spells them.
const (
	FlavorMariaDB = "mariadb"
	FlavorMySQL   = "mysql"
)

// DefaultFlavor is what ZERO_FLAVOR says, or MariaDB. A fleet that names no flavour has this one.
func DefaultFlavor() string { return cmp.Or(os.Getenv("ZERO_FLAVOR"), FlavorMariaDB) }

// ProgramsOf returns the programs of a flavour.
func ProgramsOf(flavor string) (Programs, error) {
	switch flavor {
	case FlavorMariaDB:
		return MariaDB(), nil
	case FlavorMySQL:
		return MySQL(), nil
	}
	return Programs{}, fmt.Errorf("the flavour %q is neither %s nor %s", flavor, FlavorMariaDB, FlavorMySQL)
}

// MySQLDir is the directory of a MySQL server, with its programs in bin. It is ZERO_MYSQL_DIR, or else the nearest bin/mysql above the
// working directory, which `make mysql-server` fills.
func MySQLDir() string {
	if dir := os.Getenv("ZERO_MYSQL_DIR"); dir != "" {
		return dir
	}
	const made = "bin/mysql"
	dir, _ := os.Getwd() // without it the search ends at once, and Need reports the missing server
	for ; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, made, "bin", "mysqld")); err == nil {
			return filepath.Join(dir, made)
		}
	}
	return made
}

// MySQLProgram is the path of a program of MySQL, such as mysqlbinlog.
func MySQLProgram(name string) string { return filepath.Join(MySQLDir(), "bin", name) }

// MySQL returns the programs of MySQLDir, with small buffers and few threads. GTIDs and plugins are left to a server's settings.
func MySQL() Programs {
	both := []string{"--innodb-redo-log-capacity=16M", "--innodb-buffer-pool-size=32M", "--innodb-log-buffer-size=4M", "--innodb-doublewrite-pages=8"}
	// MySQL's defaults are for many cores and a disk of its own. Its log threads alone double the cost of a commit on two cores.
	both = append(both, "--innodb-log-writer-threads=0", "--innodb-read-io-threads=1", "--innodb-write-io-threads=1", "--innodb-io-capacity=200",
		"--innodb-use-native-aio=0", "--innodb-flush-method=fsync")
	if os.Geteuid() == 0 {
		both = append(both, "--user=root")
	}
	for _, history := range []string{"digests", "error", "events-stages-history-long", "events-statements-history-long",
		"events-transactions-history-long", "events-waits-history-long"} { // they take most of an idle server's memory
		both = append(both, "--performance-schema-"+history+"-size=16")
	}
	server := MySQLProgram("mysqld")
	return Programs{
		Flavor:  FlavorMySQL,
		Install: append([]string{server, "--no-defaults", "--initialize-insecure", "--skip-log-bin", "--innodb-flush-log-at-trx-commit=0"}, both...),
		Server:  []string{server},
		Options: append([]string{"--mysqlx=0"}, both...),
	}
}

// NeedMySQL is Need for the programs of MySQL.
func NeedMySQL(t TB) {
	t.Helper()
	MySQL().need(t)
}
