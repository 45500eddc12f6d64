package hosts

import (
	"context"
	"encoding/json"
	"regexp"
	"strings"
	"time"
)

// siteNight loses every host, and rebuilds the site from the storage as docs/by-hand/operate.md says.
func (o *operator) siteNight() {
	const remark = "# pushed just before the fire"
	p := page(o.T, "by-hand/operate.md#recover-a-lost-site")
	client, executed, servers, others := "mariadb", "@@gtid_binlog_pos", "Restore the servers", "Restore the servers on MySQL"
	if o.mysql {
		client, executed, servers, others, p.Variant = "mysql", `REPLACE(@@gtid_executed, "\n", "")`, others, servers, " on MySQL"
	}
	rows := client + " -N -e 'CHECKSUM TABLE shop.writes'"
	// The push makes an agent store a snapshot, which has the section too.
	o.on("ops", "zeroctl section put site note kept; echo '"+remark+"' >> shop.yaml; zeroctl config push shop.yaml")
	o.closeBooks()
	primary := o.primary()
	former, sum, position := o.clusterID(), o.on(primary, rows), o.on(primary, client+" -N -e 'SELECT "+executed+"'")
	reached := `grep '"toGtid": *"` + position + `"'`
	o.eventually(time.Minute, "a storage with the last write and the last configuration", func(ctx context.Context) error {
		_, err := o.lab.Run(ctx, "ops", `export ZERO_BACKUP_STORAGE=`+storageMount+`
			zeroctl backup fetch orders --force --configuration stored.yaml; cmp stored.yaml shop.yaml
			zeroctl backup list -o json | `+reached)
		return err
	})
	o.prints("ops", "grep -rl -e app-secret -e probe-secret stored.yaml "+storageMount+"/orders/keepers || echo none", "none")
	o.Log(o.on("ops", "zeroctl backup list --storage "+storageMount))
	lastBackup := o.on("ops", "zeroctl backup list orders --storage "+storageMount+` | awk '$2 ~ /:3306$/ && $1 != "primary" { id = $1 } END { print id }'`)

	if *long { // the site dies between two writes, so its servers' archives end at different transactions
		o.write("p1", "p2")
		o.eventually(time.Minute, "an archive that grows", func(ctx context.Context) error {
			_, err := o.lab.Run(ctx, "ops", "zeroctl backup list -o json --storage "+storageMount+" > list; ! "+reached+" list")
			return err
		})
	}
	offline := o.on("ops", "cat zerokeeper.join")
	if err := o.lab.Wipe(o.ctx, "k1", "k2", "k3", "p1", "p2", "db1", "db2", "db3", "ops"); err != nil {
		o.Fatal(err)
	}
	o.app.Stop()
	o.apps = nil
	o.on("ops", "cat > zerokeeper.join <<'END'\n"+offline+"\nEND")
	typed(o.T, o.ctx, o.lab, p, "Inspect the repository", "Restore the keepers", servers, "Agents and proxies")
	o.names("frozen")
	o.prints("db1", client+" -N -e 'SELECT @@read_only + 0'", "1")
	typed(o.T, o.ctx, o.lab, p, "Name the primary")
	if *long {
		sum = o.on("db1", rows)
	}
	for _, host := range []string{"db1", "db2", "db3"} {
		o.prints(host, rows, sum)
	}
	o.write("p1", "p2")
	o.drill("the backups resume", 0, func() { typed(o.T, o.ctx, o.lab, p, "Resume the backups") })
	for _, b := range p.Untyped() {
		if b.Section != others {
			o.Errorf("nobody ran the commands of %s", b)
		}
	}

	o.closed()
	o.prints("ops", "tail -1 shop.yaml", remark)
	o.on("ops", "zeroctl section get site note | grep kept")
	now := o.clusterID()
	if now == former {
		o.Errorf("the cluster id is still %s", now)
	}
	var list string
	o.eventually(time.Minute, "a snapshot of the new keepers", func(ctx context.Context) (err error) {
		list, err = o.lab.Run(ctx, "ops", "zeroctl backup list --storage "+storageMount+" | tee list; grep -q "+now+" list")
		return err
	})
	if !strings.Contains(list, former) || strings.Contains(list, "problem") {
		o.Errorf("the storage must keep the snapshots of cluster %s, and have no problem:\n%s", former, list)
	}
	if *long { // a full backup of the lost site reaches the writes of the new one
		writer := "0-121-"
		if o.mysql {
			writer = o.on("db1", "mysql -N -e 'SELECT @@server_uuid'")
		}
		report := o.on("db2", "zeroctl backup drill orders -o json --storage "+storageMount+" --from "+lastBackup)
		if !regexp.MustCompile(`"position": .*` + regexp.QuoteMeta(strings.TrimSpace(writer))).MatchString(report) {
			o.Errorf("the drill has no write of %q:\n%s", writer, report)
		}
	}
}

func (o *operator) clusterID() string {
	o.Helper()
	var status struct{ ClusterID string }
	if err := json.Unmarshal([]byte(o.on("ops", "zeroctl status -o json || [ $? = 5 ]")), &status); err != nil || status.ClusterID == "" {
		o.Fatalf("the status names no cluster: %v", err)
	}
	return status.ClusterID
}
