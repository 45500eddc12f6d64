package mirror

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/fleet/stage"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport/markers"
)

var ormKills = flag.Int("orm-kills", 0, "how often TestORMsThroughKills kills the primary; 0 skips that test")

// stores are one application in seven libraries, and WordPress. Six clerks each draw requests, and retry none. A checkout is a
// transaction of four steps, 40 ms apart. Browsing reads the newest rows of two tables, and a sample inserts one row.
//
// The clerks work while the file STORE_OPEN exists, and end when STORE_STOP does. Each request prints a line for readRequests.
var stores = []client{
	{name: "gorm", command: []string{absolute(filepath.Join(root, "bin/peers/gorm"))}},
	{name: "hibernate", command: []string{"java", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-cp", storeFile("java") + ":" + storeFile("java/*"), "Store"}},
	{name: "knex", command: []string{"node", script("store/store.js"), "knex"}},
	{name: "pdo", command: []string{"php", script("store/pdo.php")}},
	{name: "sequelize", command: []string{"node", script("store/store.js"), "sequelize"}},
	{name: "sqlalchemy", command: []string{"/usr/bin/python3", script("store/store.py")}},
	{name: "typeorm", command: []string{"node", script("store/store.js"), "typeorm"}},
	{name: "wordpress", command: []string{"php", script("store/wordpress.php"), storeFile("wordpress/usr/share/wordpress")}},
}

func storeFile(name string) string { return absolute(filepath.Join(cache, "store", name)) }

// storeSchema has no unique key on tag, because that would refuse a doubled write.
var storeSchema = []string{
	"CREATE DATABASE %s",
	"GRANT ALL ON %s.* TO " + stage.AppUser + ", cdc",
	"CREATE TABLE %s.buyers (id INT AUTO_INCREMENT PRIMARY KEY, paid INT NOT NULL)",
	"CREATE TABLE %s.articles (id INT AUTO_INCREMENT PRIMARY KEY, shipped INT NOT NULL)",
	"CREATE TABLE %s.sales (id INT AUTO_INCREMENT PRIMARY KEY, tag VARCHAR(32), total INT NOT NULL, created_at DATETIME(6) DEFAULT NOW(6))",
	"CREATE TABLE %s.parcels (id INT AUTO_INCREMENT PRIMARY KEY, tag VARCHAR(32), sale_id INT, FOREIGN KEY (sale_id) REFERENCES sales (id))",
	"INSERT INTO %s.buyers WITH RECURSIVE n (i) AS (SELECT 1 UNION SELECT i + 1 FROM n WHERE i < 200) SELECT i, 0 FROM n",
	"INSERT INTO %[1]s.articles SELECT id, 0 FROM %[1]s.buyers WHERE id <= 50",
}

// mall is a fleet with all stores.
type mall struct{ *stage.Stage }

// TestORMsThroughKills: nearly all requests in flight survive a crash of the primary, and every server has exactly the confirmed rows.
func TestORMsThroughKills(t *testing.T) {
	if *ormKills == 0 {
		t.Skip("needs -orm-kills: make orms")
	}
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	f := fleet.ForTest(t, fleet.Options{Cost: fleet.Core})
	ctx, cancel := context.WithTimeout(t.Context(), time.Duration(5+*ormKills)*time.Minute)
	defer cancel()
	st, err := stage.Set(ctx, f, stage.Config{Proxies: 1, Replay: true, Switch: stage.Unattended})
	must(err)
	m := mall{st}
	must(m.furnish(ctx))

	var running sync.WaitGroup
	defer func() { cancel(); running.Wait() }()
	for _, store := range stores {
		running.Go(func() {
			if err := m.run(ctx, store); err != nil && ctx.Err() == nil {
				t.Error(err)
				cancel()
			}
		})
	}
	must(m.trade(ctx))
	must(m.run(ctx, client{name: "zongji", command: []string{"timeout", "60", "node", script("store/feed.js")}}))

	primary := 0
	var kills []int64
	for range *ormKills {
		must(m.trade(ctx))
		kills = append(kills, time.Now().UnixMilli())
		must(m.Servers[primary].Kill())
		_, err = m.AwaitSuccessor(ctx, primary)
		must(err)
		must(m.trade(ctx))
		must(os.Remove(m.file("open"))) // leaves the cores to the server that rejoins
		primary, err = m.Rejoin(ctx)
		must(err)
	}
	must(os.WriteFile(m.file("stop"), nil, 0o600))
	running.Wait()
	must(m.CaughtUp(ctx, primary))

	served := map[string][]request{}
	for _, store := range stores {
		served[store.name], err = readRequests(m.requestsOf(store))
		must(err)
		for _, server := range m.Servers {
			if err := verifyStore(ctx, server, store, served[store.name]); err != nil {
				t.Errorf("%s on %s: %v", store.name, server.Name(), err)
			}
		}
	}
	judgeSurvival(t, served, kills)
}

func (m mall) file(name string) string { return filepath.Join(m.Fleet.Dir(), name) }

func (m mall) requestsOf(store client) string { return m.file(store.name + ".requests") }

// furnish creates the stores' tables, and the user of the change feed.
func (m mall) furnish(ctx context.Context) error {
	statements := []string{"CREATE USER cdc IDENTIFIED BY " + testkit.Quote(m.Password()),
		"GRANT REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO cdc", markers.ReaderGrant("cdc", "%")}
	for _, store := range stores {
		for _, statement := range storeSchema {
			statements = append(statements, fmt.Sprintf(statement, store.database()))
		}
	}
	if err := errors.Join(m.Servers[0].Exec(ctx, statements...), m.CaughtUp(ctx, 0)); err != nil {
		return err
	}
	user := fmt.Sprintf("  - {name: cdc, password: '${file:%s}', host_group: %s, read_binlog: true}\n", m.file("password"), stage.Group)
	if err := os.WriteFile(m.file("mall.yaml"), []byte(m.Config+user), 0o600); err != nil {
		return err
	}
	_, err := m.Fleet.Ctl(ctx, "config", "push", "--yes", m.file("mall.yaml"))
	return err
}

// run runs a program until it ends.
func (m mall) run(ctx context.Context, c client) error {
	host, port, err := net.SplitHostPort(m.Proxies[0].MySQL())
	if err != nil {
		return err
	}
	result, err := m.Fleet.Run(ctx, "env", slices.Concat(nodePath("orm"), []string{
		"STORE_HOST=" + host, "STORE_PORT=" + port, "STORE_USER=" + stage.AppUser, "STORE_PASSWORD=" + m.Password(),
		"STORE_DATABASE=" + c.database(), "STORE_FLAVOR=" + m.Servers[0].Flavor(), "STORE_OPEN=" + m.file("open"), "STORE_STOP=" + m.file("stop"),
		"sh", "-c", `exec "$@" >>"$0"`, m.requestsOf(c),
	}, c.command)...)
	if err == nil && result.Code != 0 {
		err = fmt.Errorf("%s: exit %d: %s", c.name, result.Code, result.Stderr)
	}
	return err
}

// trade opens the stores, and waits until each has served so many new requests that its clerks are out of step.
func (m mall) trade(ctx context.Context) error {
	const enough = 24
	since := time.Now().UnixMilli()
	if err := os.WriteFile(m.file("open"), nil, 0o600); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute)
	defer cancel()
	for _, store := range stores {
		err := testkit.Poll(ctx, 200*time.Millisecond, func(context.Context) error {
			requests, err := readRequests(m.requestsOf(store))
			requests = slices.DeleteFunc(requests, func(r request) bool { return r.start < since || r.failure != "" })
			if err == nil && len(requests) < enough {
				err = fmt.Errorf("%s has served only %d new requests", store.name, len(requests))
			}
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}
