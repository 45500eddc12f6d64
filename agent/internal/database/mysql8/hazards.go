package mysql8

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

// atStart lists the values with which a server may start, for the variables that keep an acknowledged write safe.
var atStart = func() map[string][]string {
	on, off := []string{"ON", "1"}, []string{"OFF", "0"}
	allowed := map[string][]string{
		"read_only": on, "super_read_only": on, "skip_replica_start": on, "relay_log_recovery": off, "gtid_mode": {"ON"}, "log_replica_updates": on,
		"sync_binlog": {"1"}, "innodb_flush_log_at_trx_commit": {"1"}, "performance_schema": on, "offline_mode": off, "transaction_read_only": off,
		"replica_skip_errors": {"OFF", ""}, "replica_exec_mode": {"STRICT"}, "binlog_error_action": {"ABORT_SERVER"},
	}
	for _, s := range semiSyncSettings {
		values := map[string][]string{"ON": on, "OFF": off}[s.Value]
		allowed[s.Name] = append([]string{s.Value}, values...)
		allowed[formerName(s.Name)] = allowed[s.Name]
	}
	return allowed
}()

// keptAtStart are the variables that a start must leave as they are, so that replication and the proxies get in again.
var keptAtStart = []string{"server_id", "require_secure_transport"}

// Hazards judges what only MySQL has, for a server that may become the primary.
func (Dialect) Hazards(ctx context.Context, c *core.Session) ([]core.Finding, error) {
	found, err := hazards(ctx, c, false) // semi-sync has a rule of its own
	if err != nil {
		return nil, err
	}
	v, err := globalVariables(ctx, c, []string{"performance_schema", "offline_mode", "super_read_only"})
	if err != nil {
		return nil, err
	}
	unseen, err := lacking(ctx, c, []string{"EVENT"})
	if err != nil {
		return nil, err
	}
	list := []core.Finding{
		core.Check("performance_schema", v.On("performance_schema"), v["performance_schema"], "set performance_schema=ON and restart: the agent reads sessions there"),
		core.Check("offline_mode", !v.On("offline_mode"), v["offline_mode"], "set offline_mode=OFF: it locks clients and replicas out"),
	}
	if len(unseen) > 0 && !v.On("super_read_only") {
		list = append(list, core.Finding{Rule: core.RuleEvents,
			Detail: "only an account that may create events sees them: if this server has enabled events, start the agents with --manage-events"})
	}
	for _, h := range found {
		list = append(list, core.Finding{Rule: h.Name, Input: h.Value, Detail: h.Effect + ". " + h.Remedy})
	}
	return list, nil
}

// hazards finds the dangers that no running variable shows. semiSync asks for both semi-sync plugins.
func hazards(ctx context.Context, c *core.Session, semiSync bool) ([]core.Hazard, error) {
	persisted, err := c.Settings(ctx, "read persisted variables",
		"SELECT VARIABLE_NAME AS Variable_name, VARIABLE_VALUE AS Value FROM performance_schema.persisted_variables WHERE @@global.persisted_globals_load")
	if err != nil {
		return nil, err
	}
	channel, err := c.Query(ctx, "read the channel's options", `SELECT PRIVILEGE_CHECKS_USER, REQUIRE_TABLE_PRIMARY_KEY_CHECK, SOURCE_CONNECTION_AUTO_FAILOVER
FROM performance_schema.replication_applier_configuration JOIN performance_schema.replication_connection_configuration USING (CHANNEL_NAME)
WHERE CHANNEL_NAME = ''`)
	if err != nil {
		return nil, err
	}
	running, err := globalVariables(ctx, c, keptAtStart)
	if err != nil {
		return nil, err
	}
	list := persistedHazards(persisted, running)
	if len(channel) == 0 { // the keepers judge a replica's filters
		filters, err := replicationFilters(ctx, c)
		if err != nil {
			return nil, err
		}
		if len(filters) > 0 { // no name, because the server shows a cleared global filter with the rule of the one before it
			list = append(list, core.Hazard{Name: "a replication filter", Value: "set", Effect: "the server would leave rows out as soon as it follows another",
				Remedy: "Find it in performance_schema.replication_applier_global_filters, clear it with CHANGE REPLICATION FILTER, and take it out of my.cnf."})
		}
	}
	for _, options := range channel {
		list = append(list, channelHazards(options)...)
	}
	if !semiSync {
		return list, nil
	}
	plugins, err := c.Value(ctx, "list plugins",
		"SELECT COUNT(*) FROM information_schema.PLUGINS WHERE PLUGIN_NAME LIKE 'rpl_semi_sync%' AND PLUGIN_STATUS = 'ACTIVE'")
	if err == nil && plugins != "2" {
		list = append(list, core.Hazard{Name: "a semi-sync plugin", Value: "missing", Effect: "this server cannot take both roles",
			Remedy: "Run the SQL of `zeroagent init --flavor mysql --print-sql` again."})
	}
	return list, err
}

// persistedHazards reports the values of SET PERSIST that would undo zero's settings. They beat my.cnf at the next start (L5).
func persistedHazards(persisted, running core.Record) (list []core.Hazard) {
	for _, name := range slices.Sorted(maps.Keys(persisted)) {
		allowed, matters := atStart[name]
		if now, kept := running[name]; kept {
			allowed, matters = []string{now}, true
		}
		if matters && !slices.Contains(allowed, strings.ToUpper(persisted[name])) {
			list = append(list, core.Hazard{Name: "the persisted " + name, Value: core.Clip(persisted[name]), Effect: "it overrides my.cnf at the next start",
				Remedy: "Run RESET PERSIST " + name + ".", SQL: "RESET PERSIST IF EXISTS " + name})
		}
	}
	return list
}

// channelHazards reports the options of the default channel that do not survive a change of roles, or that defeat one.
func channelHazards(options core.Record) (list []core.Hazard) {
	add := func(option, safe, effect string) {
		// The receiver keeps running, because a change with both threads stopped deletes the relay log (L2).
		list = append(list, core.Hazard{Name: option, Value: core.Clip(options[option]), Effect: effect,
			Remedy: "Set " + option + "=" + safe + " with CHANGE REPLICATION SOURCE, and stop only the applier for that."})
	}
	if options["PRIVILEGE_CHECKS_USER"] != "" {
		add("PRIVILEGE_CHECKS_USER", "NULL", "a missing privilege stops the applier in a failover, and a promotion drops the option")
	}
	if options["REQUIRE_TABLE_PRIMARY_KEY_CHECK"] == "GENERATE" {
		add("REQUIRE_TABLE_PRIMARY_KEY_CHECK", "STREAM", "tables get a column here that the other servers lack, so they could not follow this one")
	}
	if options.On("SOURCE_CONNECTION_AUTO_FAILOVER") {
		// This option needs both threads stopped, so the server must first leave the record.
		list = append(list, core.Hazard{Name: "SOURCE_CONNECTION_AUTO_FAILOVER", Value: "1", Effect: "the replica chooses its own source",
			Remedy: "Put the server into maintenance mode with `zeroctl group hands-off`. " +
				"Run STOP REPLICA; CHANGE REPLICATION SOURCE TO SOURCE_CONNECTION_AUTO_FAILOVER=0 there, and give the server back."})
	}
	return list
}
