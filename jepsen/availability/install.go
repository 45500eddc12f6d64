package main

import (
	"context"
	"errors"
	"fmt"
	"regexp"

	"github.com/zerokeeper/zero/jepsen/release"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

const (
	bulkRows = 200_000 // of the table for the large transaction and the long ALTER
	password = "app-secret"
)

var joinLine = regexp.MustCompile(`zeroctl join \S+ zero-join-\S+`)

// install follows docs/start/install.md. The data is loaded before the other hosts join, because a clone is faster than replication.
func (d *side) install(ctx context.Context) error {
	if err := d.lab.Add(ctx, d.hosts...); err != nil {
		return err
	}
	if err := each(d.hosts, func(host string) error { return d.do(ctx, host, d.packagesScript()) }); err != nil {
		return err
	}
	if !d.zero {
		return d.loadData(ctx, d.sqlScript("CREATE DATABASE shop; CREATE USER app IDENTIFIED BY '"+password+"'; GRANT ALL ON shop.* TO app"))
	}
	printed, err := d.lab.Run(ctx, d.hosts[0], "zeroctl setup --group orders --yes")
	if err != nil {
		return err
	}
	join := joinLine.FindString(printed)
	if join == "" {
		return errors.New("zeroctl setup has printed no line for the other hosts")
	}
	if err := d.loadData(ctx, "echo "+password+" | zeroctl user add app --database shop --password-stdin"); err != nil {
		return err
	}
	if err := d.allowFailovers(ctx); err != nil {
		return err
	}
	return each(d.hosts[1:], func(host string) error { return d.do(ctx, host, join+" --yes") })
}

// allowFailovers raises failovers_per_hour, because a run has the troubles of years. Releases without sites lack the key.
func (d *side) allowFailovers(ctx context.Context) error {
	if d.release != "" && !release.HasSites(d.release) {
		return nil
	}
	return d.do(ctx, d.hosts[0], `zeroctl config show >main.yaml
		printf 'switch:\n  failovers_per_hour: 1000\n' >>main.yaml
		zeroctl config push main.yaml --yes`)
}

// packagesScript installs a host. Large packets spare the cores, because the lab forwards each one in user space.
func (d *side) packagesScript() string {
	packages := "mariadb-server mariadb-backup"
	settings := fmt.Sprintf("max_connections=%d max_binlog_size=%dM innodb_buffer_pool_size=256M", connections, d.binlogMiB)
	if d.flavor == testkit.FlavorMySQL {
		packages = "mysql-server"
		settings += " innodb_redo_log_capacity=100M innodb_log_writer_threads=0" // those threads spin, and four servers share the cores
	}
	if d.zero {
		packages += " ./zero_*.deb"
	} else { // as durable as a server of the fleet
		settings += " bind_address=0.0.0.0 skip_name_resolve log_bin=binlog binlog_format=ROW sync_binlog=1"
	}
	return fmt.Sprintf(`ip link set eth0 mtu 9000
		printf '%%s\n' '[mysqld]' %s | install -D -m 644 /dev/stdin /etc/mysql/%s.conf.d/site.cnf
		apt-get install --yes %s`, settings, d.flavor, packages)
}

// loadData runs the script that creates the account and its database, and then fills that database in several sessions.
func (d *side) loadData(ctx context.Context, account string) error {
	const sessions = 4
	if err := d.do(ctx, d.hosts[0], account); err != nil {
		return err
	}
	scripts := []string{d.busyTablesScript()}
	for first := 1; first <= sessions; first++ {
		scripts = append(scripts, fmt.Sprintf(`for i in {%d..%d..%d}; do
			echo "CREATE TABLE t$i (id INT PRIMARY KEY); INSERT INTO t$i VALUES ($i);"
		done | %s shop`, first, d.tables, sessions, d.flavor))
	}
	return each(scripts, func(script string) error { return d.do(ctx, d.hosts[0], script) })
}

func (d *side) busyTablesScript() string {
	return d.sqlScript(fmt.Sprintf(`USE shop;
		CREATE TABLE writes (id BIGINT PRIMARY KEY);
		CREATE TABLE wide (id INT PRIMARY KEY, n INT, pad VARBINARY(%[1]d));
		INSERT INTO wide WITH RECURSIVE s(i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM s WHERE i + 1 < %[2]d) SELECT i, 0, REPEAT('x', %[1]d) FROM s;
		CREATE TABLE bulk (id INT PRIMARY KEY, n INT, pad VARBINARY(200));
		INSERT INTO bulk SELECT a.id * %[2]d + b.id, 0, REPEAT('x', 200) FROM wide a, wide b WHERE a.id < %[3]d ORDER BY 1`, wideBytes, wideRows, bulkRows/wideRows))
}
