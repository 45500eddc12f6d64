package hosts

import (
	"context"
	"fmt"
	"strings"
)

// groupNight drops a table, and types the page that rewinds the group. auto_failover is on, and the policy is lossless.
func (o *operator) groupNight() {
	o.closeBooks()
	primary := o.primary()
	sql := func(host, statements string) string { return o.on(host, `mariadb -N -e "`+statements+`"`) }
	sql(primary, "CREATE TABLE shop.customers (id INT PRIMARY KEY); INSERT INTO shop.customers VALUES (1), (2)")
	drop := sql(primary, "DROP TABLE shop.customers; SELECT @@last_gtid")
	sql(primary, "CREATE TABLE shop.customers (id INT PRIMARY KEY); INSERT INTO shop.customers VALUES (3)")
	o.eventually(greenWithin, "the archive has the DROP", func(ctx context.Context) error {
		_, err := o.lab.Run(ctx, o.at(), fmt.Sprintf("zeroctl backup find orders --storage %s --kind drop | grep -w %s", storageMount, drop))
		return err
	})

	p := o.guide("backup/pitr.md#in-place-recovery", onOps)
	for _, b := range p.Blocks {
		b.Script = strings.ReplaceAll(b.Script, "0-1-4712", drop)
	}
	typed(o.T, o.ctx, o.lab, p, "Find the target", "Read the plan")
	o.prints(primary, `mariadb -N -e "SELECT GROUP_CONCAT(id) FROM shop.customers"`, "3")
	typed(o.T, o.ctx, o.lab, p, "Restore in place")
	if left := p.Untyped(); len(left) > 0 || o.primary() != primary {
		o.Errorf("the primary was %s and is %s; not typed: %v", primary, o.primary(), left)
	}

	// The new history passes the old one's length, where reused GTIDs would make both look alike.
	end := sql(primary, "INSERT INTO shop.customers VALUES (4); INSERT INTO shop.customers VALUES (5); INSERT INTO shop.customers VALUES (6); "+
		"INSERT INTO shop.customers VALUES (7); SELECT @@gtid_binlog_pos")
	for _, host := range []string{"db1", "db2", "db3"} {
		if host != primary {
			sql(host, "DO MASTER_GTID_WAIT('"+end+"', 60)")
		}
		o.prints(host, `mariadb -N -e "SELECT GROUP_CONCAT(id ORDER BY id) FROM shop.customers"`, "1,2,4,5,6,7")
	}
	o.write(o.proxies()...)
}
