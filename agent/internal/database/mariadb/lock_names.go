package mariadb

import (
	"context"
	"strings"

	"github.com/zerokeeper/zero/agent/internal/database/core"
	"github.com/zerokeeper/zero/transport/sqlquote"
)

// The agent names the holders of metadata locks, and proxies ask whether a routine has left one. Both read performance_schema, which
// checks privileges. Turning it on takes a restart. Until then they read the plugin metadata_lock_info, which shows every account
// all names.

// LockSettings make performance_schema record metadata locks.
var LockSettings = []core.Setting{
	{Name: "performance_schema", Value: "ON"},
	{Name: "performance_schema_instrument", Value: "wait/lock/metadata/sql/mdl=ON"},
}

// lockGrants returns lines of SQL. Only the agent may read the locks' names.
func lockGrants(account string, isAgent bool) string {
	locks, threads := "OWNER_THREAD_ID", "THREAD_ID, PROCESSLIST_ID"
	if isAgent {
		locks, threads = locks+", OBJECT_TYPE, OBJECT_SCHEMA, OBJECT_NAME, LOCK_TYPE, LOCK_STATUS", threads+", THREAD_OS_ID"
	}
	return "GRANT SELECT (" + locks + ") ON performance_schema.metadata_locks TO " + account + ";\n" +
		"GRANT SELECT (" + threads + ") ON performance_schema.threads TO " + account + ";\n"
}

// locksRecorded counts at least its own lock on that table, if the server records any.
const locksRecorded = "SELECT COUNT(OWNER_THREAD_ID) > 0 FROM performance_schema.metadata_locks"

// lockPlugin follows lockGrants. It installs nothing on a server that lacks the library, and leaves a plugin alone that an option
// loads. Under --bootstrap a server does not load the plugins of mysql.plugin, so only that table shows them.
const lockPlugin = `-- Proxies must see whether a routine has left a lock. Until performance_schema records locks, a plugin shows them, to every account.
SET @zero_recorded=(` + locksRecorded + `), @zero_listed=(SELECT COUNT(*) FROM mysql.plugin WHERE dl='metadata_lock_info.so');
SET @zero_install=(SELECT COUNT(*) FROM information_schema.ALL_PLUGINS WHERE PLUGIN_LIBRARY='metadata_lock_info.so' AND PLUGIN_STATUS='NOT INSTALLED') > @zero_listed;
EXECUTE IMMEDIATE IF(@zero_install AND NOT @zero_recorded, 'INSTALL SONAME ''metadata_lock_info''', 'DO 0');
EXECUTE IMMEDIATE IF(@zero_listed AND @zero_recorded, 'UNINSTALL SONAME ''metadata_lock_info''', 'DO 0');
`

// LockPluginDue reports whether RetireLockPlugin may have work: the server has the plugin, and either records locks itself, or
// has accounts from before lockGrants. It uses the agent's own account.
func (s *Server) LockPluginDue(ctx context.Context) (bool, error) {
	c, err := s.workSession(ctx)
	if err != nil {
		return false, err
	}
	defer c.Close()
	loaded, err := c.Query(ctx, "look for metadata_lock_info", "SELECT 1 FROM information_schema.PLUGINS WHERE PLUGIN_NAME = 'METADATA_LOCK_INFO'")
	if err != nil || len(loaded) == 0 {
		return false, err
	}
	recorded, err := c.Value(ctx, "read performance_schema", locksRecorded)
	if core.Denied(err) {
		return true, nil
	}
	return recorded == "1", err
}

// RetireLockPlugin lets the agent and the proxies read performance_schema, and uninstalls the plugin if that records locks. The
// plugin stays on a server without core.ProbeUser, because its proxies have an account that the agent does not know.
func (s *Server) RetireLockPlugin(ctx context.Context, dba core.DBA) error {
	return s.asAdmin(ctx, dba, func(c *session) error {
		const what = "replace metadata_lock_info with performance_schema"
		readers, err := c.Query(ctx, what, "SELECT User, Host FROM mysql.global_priv WHERE User IN (?, ?) AND Host <> ''", s.Cfg.User, core.ProbeUser)
		if err != nil {
			return err
		}
		var script strings.Builder
		probed := false
		for _, r := range readers {
			script.WriteString(lockGrants(sqlquote.Name(r["User"])+"@"+sqlquote.Name(r["Host"]), r["User"] == s.Cfg.User))
			probed = probed || r["User"] == core.ProbeUser
		}
		if probed {
			script.WriteString(lockPlugin)
		}
		for _, statement := range core.ScriptStatements(script.String()) {
			if err := c.Exec(ctx, what, statement); err != nil {
				return err
			}
		}
		return nil
	})
}
