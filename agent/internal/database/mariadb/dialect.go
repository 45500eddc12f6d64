package mariadb

import (
	"context"
	"maps"

	"github.com/zerokeeper/zero/agent/internal/database/core"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/site"
)

// Dialect is MariaDB's core.Dialect.
type Dialect struct{}

// Connections reads all replication connections.
func (Dialect) Connections(ctx context.Context, c *core.Session) (all core.Connections, _ error) {
	list, err := c.Query(ctx, "show slaves status", "SHOW ALL SLAVES STATUS")
	if err != nil {
		return all, err
	}
	for _, row := range list {
		switch {
		case row["Connection_name"] == site.Channel:
			all.Channel = parseReplication(row)
		case row["Connection_name"] != "":
			all.Others++
		case row["Master_Host"] != "":
			all.Default = parseReplication(row)
		}
	}
	return all, nil
}

// State reads the variables, the status and the replication.
func (Dialect) State(ctx context.Context, c *core.Session) (core.State, error) {
	return (&session{Session: c}).state(ctx)
}

// ClientView reads what clients depend on, with the filters of the binary log.
func (Dialect) ClientView(ctx context.Context, on *core.Session) (*api.ClientView, error) {
	c := &session{Session: on}
	view, err := c.clientView(ctx)
	if err != nil {
		return nil, err
	}
	filters, err := c.binlogFilters(ctx)
	maps.Copy(view.Filters, filters)
	return &view, err
}

// Replicas lists the registered replicas.
func (Dialect) Replicas(ctx context.Context, c *core.Session) ([]core.Record, error) {
	return c.Query(ctx, "show slave hosts", "SHOW SLAVE HOSTS")
}

// Findings judges the settings that every member of a group needs.
func (Dialect) Findings(st core.State) []core.Finding {
	return append(commonFindings(st, nil), patchFinding(st))
}

// GTIDFinding judges how a replica finds its position at its source.
func (Dialect) GTIDFinding(r *core.Replication) core.Finding {
	return core.Check(core.RuleUsingGTID, r.UsingGTID == core.UsingSlavePos, r.UsingGTID, "set MASTER_USE_GTID=slave_pos")
}

// RequiredTLS returns the strictest ssl_type of the user's accounts that have the password.
func (Dialect) RequiredTLS(ctx context.Context, c *core.Session, user, password string) (string, error) {
	accounts, err := c.Query(ctx, "read the replication account", `SELECT JSON_VALUE(Priv, '$.ssl_type') AS tls,
JSON_VALUE(Priv, '$.authentication_string') AS hash FROM mysql.global_priv WHERE User = ?`, user)
	strictest := ""
	for _, a := range accounts {
		if a["hash"] == nativeHash(password) {
			strictest = max(strictest, a["tls"])
		}
	}
	return strictest, err
}

// Committed reads the position of a consistent snapshot.
func (Dialect) Committed(ctx context.Context, c *core.Session) (core.CommittedEnd, error) {
	v, err := c.Settings(ctx, "read the committed position", "SHOW GLOBAL STATUS LIKE 'Binlog_snapshot_%'")
	return core.CommittedEnd{Path: v["Binlog_snapshot_file"], Offset: int64(v.Uint("Binlog_snapshot_position"))}, err
}

// Hazards finds nothing, because MariaDB's rules need only the state.
func (Dialect) Hazards(context.Context, *core.Session) ([]core.Finding, error) { return nil, nil }

// DumpThreads lists nothing, because MariaDB has no server_uuid and keeps a replaced thread registered.
func (Dialect) DumpThreads(context.Context, *core.Session) ([]core.DumpThread, error) {
	return nil, nil
}

// StuckDumps lists the threads that are marked as killed and still write to their sockets.
func (Dialect) StuckDumps(ctx context.Context, c *core.Session) ([]core.Killed, error) {
	return c.DumpsWhere(ctx, "COMMAND = 'Killed' AND STATE = 'Writing to net'")
}
