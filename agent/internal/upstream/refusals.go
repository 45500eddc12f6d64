package upstream

import (
	"cmp"
	"context"
	"maps"
	"regexp"
	"slices"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/grants"
	"github.com/zerokeeper/zero/transport/series"
)

func (i *inspection) checkSettings(ctx context.Context) (err error) {
	if i.ours, err = i.local.variables(ctx); err != nil {
		return err
	}
	if i.theirs, err = i.source.variables(ctx); err != nil {
		return err
	}
	i.judgeSettings()
	return nil
}

func (i *inspection) judgeSettings() {
	ours, theirs := i.ours, i.theirs
	i.flavor, i.Version, i.ServerIDs = flavorOf(ours), theirs["version"], []string{theirs["server_id"]}
	i.ReadOnly = series.ReadOnly(theirs["read_only"])
	if other := flavorOf(theirs); other != i.flavor {
		i.refuse("runs %s and this group %s, whose GTIDs differ: set this fleet up with %[1]s", other, i.flavor)
		return
	}
	i.judgeVersion()
	switch {
	case i.member(theirs["server_id"]):
		i.refuse("has server_id %s, like a server of this group: name a source outside this fleet, or give one of the two another server_id", theirs["server_id"])
	case i.flavor == mysql.MySQL && theirs["server_uuid"] == ours["server_uuid"]:
		i.refuse("has the server_uuid of this group's primary: give that primary another with `zeroctl repair uuid`")
	}
	if !theirs.on("log_bin") {
		i.refuse("writes no binary log: set log_bin there, and restart it; a hosted server may need automatic backups for that")
	}
	if i.flavor == mysql.MySQL && !theirs.on("gtid_mode") {
		i.refuse("does not give every transaction a GTID: set enforce_gtid_consistency=ON there, and raise gtid_mode step by step to ON")
	}
	if names := "lower_case_table_names"; theirs[names] != ours[names] {
		i.refuse("has %s=%s and this group %s: set this group's servers up again with the source's value", names, theirs[names], ours[names])
	}
	if theirs.on("wsrep_on") && (theirs["wsrep_gtid_mode"] == "OFF" || !i.logsReplicated()) {
		i.refuse("is a Galera node without cluster-wide GTIDs: give every node wsrep_gtid_mode=ON, log_slave_updates=ON and the same wsrep_gtid_domain_id")
	}
	if theirs["binlog_format"] == "STATEMENT" {
		i.warn("has binlog_format=STATEMENT, so a statement can change other rows here than there: set it to ROW")
	}
}

// release is the start of a version. Hosted servers append all kinds of text.
var release = regexp.MustCompile(`^\d+\.\d+\.\d+`)

func (i *inspection) judgeVersion() {
	own, badOwn := mysql.ParseVersion(release.FindString(i.ours["version"]))
	other, badOther := mysql.ParseVersion(release.FindString(i.Version))
	i.version = other
	switch {
	case badOwn != nil || badOther != nil:
		i.warn("has the version %q, which zero cannot compare with %q: make sure that it is not newer", i.Version, i.ours["version"])
	case !own.AtLeast(other.Major, other.Minor):
		i.refuse("runs %s, which is newer than this group's %s: upgrade this group first", i.Version, i.ours["version"])
	case i.flavor == mysql.MariaDB && i.theirs["gtid_strict_mode"] == "":
		i.refuse("runs %s, which has no GTIDs: upgrade it first", i.Version)
	}
}

func (i *inspection) logsReplicated() bool {
	return i.theirs.on("log_slave_updates") || i.theirs.on("log_replica_updates")
}

func (i *inspection) checkGrants(ctx context.Context) error {
	list, err := i.source.rows(ctx, "SHOW GRANTS")
	if err != nil {
		return err
	}
	var held grants.List
	for _, r := range list {
		held = append(held, grants.Read(slices.Collect(maps.Values(r))...)...)
	}
	monitors := held.Everywhere("REPLICATION CLIENT") || held.Everywhere("BINLOG MONITOR")
	if !held.Everywhere("REPLICATION SLAVE") || !monitors {
		i.refuse("does not let %s replicate: GRANT REPLICATION SLAVE, REPLICATION CLIENT ON *.* to that account", i.order.Source.User)
	}
	return nil
}

// either runs the older spelling of a statement if the source does not know the newer.
func (c *Conn) either(ctx context.Context, newer, older string) ([]map[string]string, error) {
	const syntaxError = 1064
	list, err := c.rows(ctx, newer)
	if errNumber(err) == syntaxError {
		return c.rows(ctx, older)
	}
	return list, err
}

// checkLog refuses a source whose binary log lacks some of its writes. The other site's keepers see to their own servers.
func (i *inspection) checkLog(ctx context.Context) error {
	if !i.order.Source.Outside {
		return nil
	}
	logs, err := i.source.logStatus(ctx)
	if err != nil {
		return err
	}
	if len(logs) > 0 && logs[0]["Binlog_Do_DB"]+logs[0]["Binlog_Ignore_DB"] != "" {
		i.refuse("leaves writes out of its binary log: remove binlog_do_db and binlog_ignore_db there, and restart it")
	}
	status, err := i.source.named(ctx, "SHOW GLOBAL STATUS WHERE Variable_name IN ('Slaves_running', 'wsrep_cluster_size')")
	if err != nil {
		return err
	}
	replicates, err := i.checkChannels(ctx, status.number("Slaves_running") > 0)
	if err != nil {
		return err
	}
	if replicates {
		i.fed = "replicates from another server: make that one read-only, let this one catch up, and stop its replication"
		if !i.logsReplicated() {
			i.refuse("is a replica without log_slave_updates, so its binary log lacks its primary's writes: turn that on, or follow its primary")
		}
	}
	if status.number("wsrep_cluster_size") > 1 {
		i.fed = "takes the writes of other Galera nodes in spite of read_only: shut those nodes down"
	}
	if i.theirs["group_replication_group_name"] != "" {
		i.warn("may take writes from Group Replication in spite of read_only: make every member read-only before the move")
	}
	return nil
}

// checkChannels reports whether the source shows a running replication thread. applies is what MariaDB tells every account.
func (i *inspection) checkChannels(ctx context.Context, applies bool) (running bool, _ error) {
	query := "SHOW REPLICA STATUS"
	if i.flavor == mysql.MariaDB {
		query = "SHOW ALL SLAVES STATUS"
	}
	channels, err := i.source.either(ctx, query, "SHOW SLAVE STATUS")
	if denied(err) && i.flavor == mysql.MariaDB {
		if applies {
			i.refuse("is a replica, and does not show whether it follows this group: GRANT SLAVE MONITOR ON *.* to %s", i.order.Source.User)
		}
		return applies, nil
	}
	for _, c := range channels {
		if cmp.Or(c["Replica_IO_Running"], c["Slave_IO_Running"]) == "No" && cmp.Or(c["Replica_SQL_Running"], c["Slave_SQL_Running"]) == "No" {
			continue
		}
		running = true
		if id := cmp.Or(c["Source_Server_Id"], c["Master_Server_Id"]); i.member(id) {
			i.refuse("replicates from server_id %s, which is a server of this group, so each would follow the other: stop its replication", id)
		}
	}
	return running, err
}
