package upstream

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"
)

// providerTables are the tables in the database mysql that the providers of hosted databases write, also under read_only.
var providerTables = strings.Fields(`rds_heartbeat2 rds_history rds_sysinfo rds_replication_status rds_configuration rds_monitor
	rds_global_status_history rds_global_status_history_old heartbeat ha_health_check`)

// hasProvider reports whether the source has one of providerTables.
func (c *Conn) hasProvider(ctx context.Context) (bool, error) {
	found, err := c.rows(ctx, "SELECT 1 FROM information_schema.TABLES WHERE TABLE_SCHEMA = 'mysql' AND TABLE_NAME IN ('"+strings.Join(providerTables, "', '")+"') LIMIT 1")
	return len(found) > 0, err
}

// retention returns how long Amazon RDS keeps binary logs, whatever the server's variables say. 0 is not at all.
func (c *Conn) retention(ctx context.Context) (_ time.Duration, set bool, _ error) {
	found, err := c.rows(ctx, "SELECT value FROM mysql.rds_configuration WHERE name = 'binlog retention hours'")
	if errNumber(err) != 0 { // it is another provider's server, or none's
		return 0, false, nil
	}
	if len(found) == 0 {
		return 0, false, err
	}
	return time.Duration(row(found[0]).number("value")) * time.Hour, true, nil
}

// addRetention makes keepsLogsS return the provider's retention.
func (c *Conn) addRetention(ctx context.Context, variables row) error {
	kept, byProvider, err := c.retention(ctx)
	if byProvider {
		variables["binlog_expire_logs_auto_purge"], variables["binlog_expire_logs_seconds"] = "ON", fmt.Sprint(max(int64(kept.Seconds()), 1))
	}
	return err
}

// shortRetention is less than a large copy may take.
const shortRetention = 24 * time.Hour

// checkRetention makes sure that the binary logs from the start of a copy outlast it.
func (i *inspection) checkRetention(ctx context.Context) error {
	if !i.order.Source.Outside || i.order.Survey == nil {
		return nil
	}
	kept, byProvider, err := i.source.retention(ctx)
	remedy := "CALL mysql.rds_set_configuration('binlog retention hours', 72) there"
	if !byProvider {
		kept, remedy = time.Duration(keepsLogsS(i.theirs))*time.Second, "raise binlog_expire_logs_seconds there"
	}
	switch {
	case byProvider && kept == 0:
		i.obstacle("has no retention of binary logs, so its provider purges them before the copy ends: %s", remedy)
	case kept > 0 && kept < shortRetention:
		i.warn("has a retention of binary logs of only %s, and a copy that takes longer is in vain: %s", kept, remedy)
	}
	return err
}

var (
	mappedTable = regexp.MustCompile(`^table_id: \d+ \(mysql\.(\w+)\)$`)
	// oneTableWrite matches a statement that changes one table, as SHOW BINLOG EVENTS prints it.
	oneTableWrite = regexp.MustCompile(fmt.Sprintf(`(?is)^(?:use %[1]s; )?(?:\s|/\*[^!*][^*]*\*/)*(?:INSERT\s+INTO|REPLACE\s+INTO|UPDATE|DELETE\s+FROM)\s+(?:%[1]s\.)?%[1]s\s*(?:\(|SET\b|VALUES\b|WHERE\b|$)`, "`?(\\w+)`?"))
	// framing are the types of events that change nothing themselves. A Table_map precedes every change of rows.
	framing = regexp.MustCompile(`^(Format_desc|Gtid|Gtid_list|Previous_gtids|Binlog_checkpoint|Rotate|Stop|Xid|Annotate_rows|Rows_query|Intvar|RAND|User var|` +
		`Transaction_payload|Start_encryption|(Write|Update|Delete)_rows\w*)$`)
)

// isHousekeeping reports whether a row of SHOW BINLOG EVENTS changes nothing but providerTables.
func isHousekeeping(kind, info string) bool {
	switch kind {
	case "Table_map":
		m := mappedTable.FindStringSubmatch(info)
		return m != nil && slices.Contains(providerTables, m[1])
	case "Query":
		m := oneTableWrite.FindStringSubmatch(info)
		if m == nil {
			return info == "BEGIN" || info == "COMMIT"
		}
		inMySQL := m[2] == "mysql" || m[2] == "" && m[1] == "mysql"
		return inMySQL && slices.Contains(providerTables, m[3])
	}
	return framing.MatchString(kind)
}
