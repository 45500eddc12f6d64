package main

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/jepsen/release"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

const (
	bulkRows  = 200_000 // of the table for the large transaction and the long ALTER
	password  = "app-secret"
	serviceIP = "10.0.0.100"
	// ownPackage is the package under test, which each host has in root's directory.
	ownPackage = "./zero_*.deb"
	createApp  = "CREATE DATABASE shop; CREATE USER app IDENTIFIED BY '" + password + "'; GRANT ALL ON shop.* TO app"
	addApp     = "echo " + password + " | zeroctl user add app --database shop --password-stdin"
)

// install types the manual's commands for the site's layout.
func (d *side) install(ctx context.Context) (err error) {
	deb := ownPackage
	if d.layout.is("upgraded") {
		if deb, err = d.lab.Share(filepath.Join(release.Dir(d.bin, release.Newest()), "zero.deb")); err != nil {
			return err
		}
	}
	if err := d.lab.Add(ctx, d.hosts...); err != nil {
		return err
	}
	if err := each(d.hosts, func(host string) error { return d.installPackages(ctx, host, deb) }); err != nil {
		return err
	}
	switch {
	case !d.zero:
		return inOrder(ctx, d.typing(d.hosts[0], d.sqlScript(createApp)), d.loadData)
	case d.layout.is("adopted"):
		return inOrder(ctx, d.adopt, d.turnOnFeatures)
	}
	return inOrder(ctx, d.found, d.turnOnFeatures)
}

// found loads the data before the other hosts join, because a clone is faster than replication.
func (d *side) found(ctx context.Context) error {
	blocks, err := section(installPage, "A new fleet")
	if err != nil {
		return err
	}
	if len(blocks) != 2 {
		return fmt.Errorf("install.md has %d blocks for a new fleet, want setup and join", len(blocks))
	}
	account := addApp
	if d.layout.is("create-user") {
		account = d.sqlScript(createApp)
	}
	return inOrder(ctx,
		func(ctx context.Context) error { return d.typeBlock(ctx, blocks[0]) },
		d.typing(d.hosts[0], account),
		d.loadData,
		func(ctx context.Context) error { return d.typeBlock(ctx, blocks[1]) },
		d.joinThirdKeeper)
}

// adopt begins with servers that replicate without zero. Their application's account is for one subnet.
func (d *side) adopt(ctx context.Context) error {
	servers := "New database servers"
	if d.flavor == testkit.FlavorMySQL {
		servers += " on MySQL"
	}
	err := inOrder(ctx,
		d.following("by-hand/install.md", servers),
		d.loadData,
		d.following("start/adopt.md", "The primary", "The replicas"),
		d.joinThirdKeeper,
		d.following("start/adopt.md", "The applications", "Automatic failover"))
	if err == nil && d.layout.is("user-add") {
		return d.do(ctx, d.hosts[0], addApp+" --existing")
	}
	return err
}

func (d *side) joinThirdKeeper(ctx context.Context) error {
	return each(d.hosts[len(d.servers):], func(host string) error {
		return d.types(ctx, host, "zeroctl join 10.0.0.21 TOKEN --roles keeper,proxy --yes")
	})
}

func (d *side) turnOnFeatures(ctx context.Context) error {
	var script string
	for _, feature := range []struct {
		wanted bool
		script string
	}{
		{d.layout.is("two-alone"), "zeroctl setup --write-alone --yes"},
		{d.layout.is("address"), "zeroctl setup --service-address " + serviceIP + " --yes"},
		{d.layout.is("pool"), editScript(setInGroup("pool", "true"))},
		{(d.layout.is("split") || d.layout.is("replay")) && d.layout.is("create-user"), addApp + " --existing"},
		{d.layout.is("split"), editScript(setInGroup("read", strings.Join(d.servers, ", ")), `s/^  - name: .*app.*/&\n    read_split: true/`)},
		{d.layout.is("replay"), "zeroctl user replay app"},
		// A run beside the plain server has the troubles of years.
		{!d.life, editScript(`$ s/$/\nswitch:\n  failovers_per_hour: 1000/`)},
	} {
		if feature.wanted {
			script += feature.script + "\n"
		}
	}
	return d.do(ctx, d.hosts[0], script)
}

// editScript changes the configuration with commands of sed.
func editScript(commands ...string) string {
	return "cat >edit.sed <<'END'\n" + strings.Join(commands, "\n") + "\nEND\nEDITOR='sed -i -f edit.sed' zeroctl config edit --yes"
}

func setInGroup(key, value string) string {
	return fmt.Sprintf("/^    %[1]s:/d\ns/^  - name: .*orders.*/&\\n    %[1]s: %s/", key, value)
}

// installPackages gives a host the site's server settings first.
func (d *side) installPackages(ctx context.Context, host, deb string) error {
	blocks, err := section(installPage, "Packages")
	if err != nil {
		return err
	}
	settings := fmt.Sprintf("max_connections=%d max_binlog_size=%dM innodb_buffer_pool_size=256M", connections, d.binlogMiB)
	if d.flavor == testkit.FlavorMySQL {
		settings += " innodb_redo_log_capacity=100M innodb_log_writer_threads=0" // those threads spin, and the servers share the cores
	}
	if !d.zero { // as durable as a server of the fleet
		settings += " bind_address=0.0.0.0 skip_name_resolve log_bin=binlog binlog_format=ROW sync_binlog=1"
		deb = ""
	}
	first := "ip link set eth0 mtu 9000" // large packets spare the cores, because the lab forwards each one in user space
	if d.layout.is("address") {
		first = "apt-get install --yes keepalived"
	} else if d.onBridge() {
		first = ""
	}
	install := strings.Replace(blocks[0].Script, ownPackage, deb, 1)
	if slices.Contains(d.hosts[len(d.servers):], host) {
		return d.do(ctx, host, first+"\napt-get install --yes "+deb)
	}
	return d.types(ctx, host, fmt.Sprintf("%s\nprintf '%%s\\n' '[mysqld]' %s | install -D -m 644 /dev/stdin /etc/mysql/mariadb.conf.d/site.cnf\n%s", first, settings, install))
}

// loadData fills the application's database.
func (d *side) loadData(ctx context.Context) error {
	busy := func(ctx context.Context) error { return d.do(ctx, d.hosts[0], d.busyTablesScript()) }
	return each([]func(context.Context) error{busy, d.createTables}, func(load func(context.Context) error) error { return load(ctx) })
}

// createTables creates the small tables in several sessions.
func (d *side) createTables(ctx context.Context) error {
	const sessions = 4
	var scripts []string
	for first := 1; first <= sessions; first++ {
		scripts = append(scripts, fmt.Sprintf(`for i in $(seq %d %d %d); do
			echo "CREATE TABLE t$i (id INT PRIMARY KEY); INSERT INTO t$i VALUES ($i);"
		done | %s shop`, first, sessions, d.tables, d.flavor))
	}
	return each(scripts, func(script string) error { return d.do(ctx, d.hosts[0], script) })
}

func (d *side) busyTablesScript() string {
	return d.sqlScript(fmt.Sprintf(`USE shop;
		CREATE TABLE writes (id BIGINT PRIMARY KEY, times INT NOT NULL DEFAULT 1);
		CREATE TABLE wide (id INT PRIMARY KEY, n INT, pad VARBINARY(%[1]d));
		INSERT INTO wide WITH RECURSIVE s(i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM s WHERE i + 1 < %[2]d) SELECT i, 0, REPEAT('x', %[1]d) FROM s;
		CREATE TABLE bulk (id INT PRIMARY KEY, n INT, pad VARBINARY(200));
		INSERT INTO bulk SELECT a.id * %[2]d + b.id, 0, REPEAT('x', 200) FROM wide a, wide b WHERE a.id < %[3]d ORDER BY 1`, wideBytes, wideRows, bulkRows/wideRows))
}
