package conf

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/transport/api"
)

// Kind is how a key's value is written.
type Kind string

// The kinds of values.
const (
	KindText      Kind = "text"
	KindReference Kind = "reference" // ${file:/path} or ${env:NAME}
	KindBoolean   Kind = "boolean"   // true or false, yes or no
	KindInteger   Kind = "integer"   // decimal
	KindSize      Kind = "size"      // bytes, or text such as 16MiB
	KindNumber    Kind = "number"    // decimal, with or without a fraction
	KindDuration  Kind = "duration"  // integer seconds, or text such as 250ms
	KindAddresses Kind = "addresses" // comma list in text, or list of text
	KindSection   Kind = "section"   // mapping
	KindList      Kind = "list"      // list of mappings
)

// Key documents one key of the configuration.
type Key struct {
	// Path locates the key, such as host_groups[].max_conn.
	Path string
	Kind Kind
	// Default and Range describe the default and the allowed values, in prose.
	Default, Range string
	// Doc says what the key does.
	Doc string
	// Unused is false, because every key has an effect.
	Unused bool

	// Range and default of integers (in their unit) and durations (in nanoseconds).
	lowest, highest, preset int64
}

// Schema returns every configuration key, each section before its keys. host_groups[].switch takes the keys of
// switch. docs/reference/configuration.md is generated from this list.
func Schema() []Key { return slices.Clone(schema) }

var schema = []Key{
	{
		Path: editionKey, Kind: KindInteger, Default: "none, which counts as 0", Range: fmt.Sprintf("from 1; the newest is %d", NewestEdition),
		Doc: "The defaults version. It selects the defaults of this version and of all earlier ones. An explicit key always wins.",
	},

	section("basic", "required", "The cluster and its defaults."),
	text("basic.config_name", "required", nameRange, "Name of the cluster. A push with another name configures another cluster."),
	text("basic.user", "none", userRange, "Default backend account of the host groups. Proxies probe the servers with this account. Needs basic.password."),
	reference("basic.password", "none", "Password of basic.user."),
	text("basic.service_address", "none", "IP:port", "The virtual IP (VIP), which one ready proxy holds. zeroctl setup --service-address checks the hosts, and writes it."),
	duration("basic.slow_log_time", time.Second, time.Millisecond, time.Hour, "A proxy that runs with --slow-log logs statements that take at least this long."),
	boolean("basic.push_when_fail", "false", "Keep a pushed version live even if a proxy refuses it. By default the keepers roll the push back."),
	{
		Path: "basic.reads_without_lease", Kind: KindDuration, Default: "forever, with a warning in the log", Range: "forever, or " + durationRange(time.Second, 24*time.Hour),
		Doc:     "How long a proxy serves reads once it has no lease and no keeper answers. Such reads may be stale. Afterwards it refuses them, and fails /readyz. Older proxies ignore the key.",
		highest: int64(24 * time.Hour),
	},
	boolean("basic.unpin_after_routines", "false", "A session is pooled and split again once the proxy has found that its routines left nothing behind. A user's replay implies it. Older proxies ignore the key."),

	section("stop_service", "the defaults of its keys", "Conditions under which a proxy unregisters after too many refused switch requests."),
	boolean("stop_service.enabled", "false", "Let a proxy take itself out of service. While it is false, the section changes nothing."),
	boolean("stop_service.offline_on_lost_keeper", "false", "Also close the MySQL port when the proxy stops serving."),
	integer("stop_service.offline_swh_rejected_num", 3, 1, 1000, "refusals", "Consecutive refusals after which a host group counts as down."),
	integer("stop_service.offline_down_host_num", 1, 0, MaxHostGroups, "host groups", "Number of host groups that must be down. 0 means 1."),
	boolean("stop_service.offline_recover", "true", "Return to service once all host groups answer again."),

	section("switch", "the defaults of its keys", "Rules and timeouts of switchover and failover, for all host groups."),
	boolean("switch.need_vote", "true", "Let the proxies vote on a switch that a proxy or the keepers' failure detector requested."),
	integer("switch.vote_approve_ratio", 50, 1, 100, "percent", "More than this share of the proxies (or all of them) must approve."),
	boolean("switch.need_load_check", "false", "Refuse a switch to a host whose load is above safe_load."),
	number("switch.safe_load", "none; required by need_load_check", "above 0, at most 10000", "Highest 1-minute load average of the new primary's host."),
	boolean("switch.need_binlog_check", "true", "Refuse a switch at preflight if the new primary lags by more than safe_binlog_delay."),
	size("switch.safe_binlog_delay", 16<<20, 1, 1<<40, "Maximum lag of the new primary behind the old primary's binlog when the switch starts."),
	duration("switch.binlog_wait_time", 5*time.Second, 10*time.Millisecond, 2*time.Minute, "Timeout for the new primary to catch up once writes have stopped. On timeout a switchover rolls back, and a failover turns to another replica or is refused."),
	duration("switch.frequency", 10*time.Second, time.Second, 24*time.Hour, "Cooldown of a host group after a switch ended."),
	duration("switch.backend_ping_interval", 250*time.Millisecond, 50*time.Millisecond, time.Minute, "Time between a proxy's probes of a server. 0 means the default."),
	integer("switch.backend_ping_count", 3, 1, 100, "probes", "Consecutive failed probes after which a proxy requests a switch."),
	duration("switch.drain_timeout", 5*time.Second, 10*time.Millisecond, 2*time.Minute, "Timeout for running transactions to end. On timeout a switchover rolls back."),
	duration("switch.fence_timeout", 2*time.Second, 100*time.Millisecond, 30*time.Second, "Timeout for making the old primary read-only. On timeout a switchover rolls back."),
	{
		Path: "switch.hold_timeout", Kind: KindDuration,
		Default: "drain_timeout + fence_timeout + binlog_wait_time + " + formatDuration(holdMargin),
		Range:   durationRange(minHold, maxHold) + ", and above drain_timeout + fence_timeout + binlog_wait_time",
		Doc:     "How long a proxy holds a write during a switch. After this time the write fails.",
		lowest:  int64(minHold), highest: int64(maxHold),
	},
	integer("switch.max_held", 10000, 1, 1000000, "requests", "Maximum number of requests that one proxy holds for one host group. Further requests fail at once."),
	size("switch.max_held_bytes", 64<<20, 1<<20, 4<<30, "Maximum total size of the requests that one proxy holds for one host group. Further requests fail at once."),

	boolean("switch.auto_failover", "false", "Replace a dead primary automatically, on request of a proxy or the keepers' failure detector. If false, an operator starts each failover."),
	text("switch.policy", PolicyLossless, PolicyLossless+" or "+PolicyAvailable, "With lossless, the keepers refuse a failover that might lose an acknowledged write. With available, they promote the best remaining replica and record the possible loss."),
	addresses("switch.prefer", "none", fmt.Sprintf("at most %d servers, spelled as in write", MaxDatasources), "Preferred failover candidates, best first. A candidate that lacks writes first catches up from another replica."),
	{
		Path: "switch.hung_after", Kind: KindDuration, Default: "10s", Range: "0 (never), or " + durationRange(minHung, maxHung),
		Doc:    "How long a primary may hang before it is killed and replaced. A hung primary runs, but its agent, most proxies and all replicas hear nothing from it. The same time applies to a primary that completes no commit, or that is read-only because its agent is gone. Needs auto_failover.",
		preset: int64(10 * time.Second), lowest: 0, highest: int64(maxHung),
	},
	addresses("switch.never", "none", fmt.Sprintf("at most %d servers, spelled as in write", MaxDatasources), "Servers that become the primary only when an operator names them."),
	duration("switch.safe_lag", 10*time.Second, 0, 24*time.Hour, "A failover skips a replica that lagged by more and has not caught up, if another eligible replica has received as much. 0 disables the check."),
	duration("switch.auto_ack_after", time.Hour, 0, 30*24*time.Hour, "An automatic failover blocks the host group's next automatic failover for this long, or until an operator acknowledges it (zeroctl switch ack). 0 disables the block."),
	integer("switch.failovers_per_hour", 0, 0, 1000, "failovers", "After a failover that lost nothing, the block of auto_ack_after and the cooldown end as soon as all servers are back. The block stays while the last hour has this many automatic failovers. With 0, neither ends early."),
	boolean("switch.failsafe", "false", "Keep the primary writable while no keeper is reachable, provided that the agents of all replicas promise to refuse promotion. Every agent of the group then needs --listen, and every proxy a join file or --lend-token-ref."),
	boolean("switch.auto_clone", "false", "Rebuild a replica automatically when it cannot rejoin, because it has errant transactions or needs purged binary logs. The agents must be set up for clones."),
	boolean("switch.clone_alone", "false", "A lossless primary without a replica can donate one. Writes go on until a single server has its first replica, and wait in the proxies during a later rebuild."),
	boolean("switch.write_alone", "false", "Asynchronous fallback: the primary goes on when no replica acknowledges, and no replica is promoted until one has caught up. What is written meanwhile is lost if the primary's disk is lost. It has no effect under the policy available."),
	boolean("switch.cross_zone_ack", "false", "Only replicas outside the primary's zone acknowledge writes, so the loss of a zone loses none. Every agent needs --zone."),
	duration("switch.verify_every", 0, 0, 365*24*time.Hour, "Compare the definitions and rows of all servers this long after the last comparison, and the tables without transactions after each clone or restart. 0 disables both."),

	{Path: "host_groups", Kind: KindList, Default: "required", Range: fmt.Sprintf("1 to %d host groups", MaxHostGroups), Doc: "The host groups, each a primary and its replicas."},
	text("host_groups[].name", "required", nameRange+", unique", "Name of the host group."),
	text("host_groups[].flavor", api.FlavorMariaDB, api.FlavorMariaDB+" or "+api.FlavorMySQL, "The kind of the group's servers. Percona Server counts as mysql. An agent changes nothing on a server of another kind."),
	addresses("host_groups[].write", "required", fmt.Sprintf("1 to %d servers, each in one host group only", MaxDatasources), "The servers that can be the primary, as ip:port, name:port or [ipv6]:port. A server's index is its position in this list, from 0."),
	addresses("host_groups[].observers", "none", "servers of write", "Read replicas, which follow the primary, but acknowledge nothing until a person promotes one. They may be delayed or filtered."),
	addresses("host_groups[].read", "none", fmt.Sprintf("at most %d servers", MaxDatasources), "The servers of write that serve the reads of users with read_split, each with @weight (1 to 1000, default 1). The current primary is passed over."),
	integer("host_groups[].active_write", 0, 0, MaxDatasources-1, "", "Index into write of the first primary of a new host group. An existing or returning group keeps its primary, and a different value causes a warning."),
	boolean("host_groups[].enable_switch", "true", "Let proxies and the failure detector request a switch of the host group. An operator can always switch."),
	boolean("host_groups[].pool", "false", "Proxies reuse connections to the primary between clients, and take them back from idle clients."),
	integer("host_groups[].max_conn", 1024, 1, 1000000, "connections", "With pool, the most connections of one proxy's clients to one server. Without pool it must be at least 1024."),
	integer("host_groups[].init_conn", 0, 0, 1000000, "connections", "With pool, the connections to the primary that a proxy opens beforehand and keeps open; at most max_conn."),
	text("host_groups[].user", "basic.user", userRange, "Backend account of the host group. Needs a password of its own."),
	reference("host_groups[].password", "basic.password", "Password of the host group's user."),
	boolean("host_groups[].client_address", "false", "Proxies tell the servers each client's address (PROXY protocol), so that accounts with hosts work. Needs MariaDB. With true, list the proxies in proxy_protocol_networks yourself. With the value auto, only the proxies on database hosts do so, and zero lists those."),
	boolean("host_groups[].server_accounts", "false", "The ordinary accounts of the servers log in through the proxies, without an entry in users. Older proxies admit only the users with a password."),
	boolean("host_groups[].tls", "false", "Proxies encrypt their connections to the group's servers and verify each certificate against tls_ca. Without tls_ca, the server must prove its certificate with the account's password (MariaDB 11.4 and later)."),
	text("host_groups[].tls_ca", "none", "an absolute path", "PEM file on the proxies' hosts with the servers' CA certificates, or a server's own certificate. Needs tls."),
	text("host_groups[].tls_authority", "none", "a certificate in base64", "Proxies encrypt their connections to the group's servers, verify them against this CA, and apply an account's REQUIRE SSL to its clients. zeroctl group encrypt writes it. tls_ca takes the place of this CA."),
	section("host_groups[].switch", "the switch section", "Overrides of single options of the switch section for this host group."),

	section("host_groups[]."+settingsKey, "none", "Options of all servers of the host group, such as max_connections: 500. zeroctl group set checks and writes them."),

	section(backupPath, "only the agents' flags count", "The backup policy of all agents of the host group. zeroctl backup enable checks and writes it."),
	boolean(backupPath+".enabled", "true", "If false, the agents ignore the section, and zeroctl still finds the repository in it."),
	text(backupPath+".storage", "required", "an absolute path, or s3://bucket/prefix", "The backup repository, shared by all hosts."),
	text(backupPath+".s3_endpoint", "none", "http[s]://host[:port]", "Address of the S3 service."),
	text(backupPath+".s3_region", "us-east-1", "a name", "Region of the bucket."),
	boolean(backupPath+".s3_virtual_host", "false", "Put the bucket into the host name instead of the path."),
	text(backupPath+".s3_ca", "the system's CAs", "an absolute path", "PEM file on the agents' hosts with the CA of the S3 service."),
	text(backupPath+".s3_access_key_id", "none", "an id", "Access key of the S3 service."),
	text(backupPath+".s3_secret_key", "none", backupSecrets, "Secret of the access key."),
	text(backupPath+".s3_credentials", "none", "environment, file, web-identity, container or instance", "A credential source in place of an access key."),
	text(backupPath+".s3_credentials_from", "none", "a path, or http[s]://host[:port]", "The credential source's file or service."),
	text(backupPath+".recipients", "no encryption", "up to 16 public keys with commas between them, or none", "The keys to which backups are encrypted."),
	text(backupPath+".identity", "none", backupSecrets, "Private keys, for restore tests and in-place PITRs of encrypted backups."),
	duration(backupPath+".every", 24*time.Hour, time.Second, backupLongest, "Time between full backups."),
	duration(backupPath+".offset", 3*time.Hour, 0, backupLongest, "Shift of that schedule: 3h means 03:00 UTC for daily backups."),
	duration(backupPath+".retention", 14*24*time.Hour, 0, backupLongest, "How far back restores stay possible. 0 deletes nothing, and neither does a new value below 24h until it is confirmed."),
	duration(backupPath+".drill_every", 24*time.Hour, 0, backupLongest, "Time between restore tests. 0 runs none."),
	duration(backupPath+".drill_offset", 5*time.Hour, 0, backupLongest, "Shift of the schedule of restore tests."),
	duration(backupPath+".purge_after", 7*24*time.Hour, 0, backupLongest, "Age at which agents purge the binary logs that the archive has and no server needs. 0 purges nothing."),

	{Path: "users", Kind: KindList, Default: "none", Range: fmt.Sprintf("at most %d entries for %d users", MaxUsers, maxAllUsers), Doc: "The users that clients log in with."},
	text("users[].name", "required without names", userRange+", unique", "User name."),
	text("users[].names", "none", "a list of user names", "Replaces name for many users with the same settings. password and second_password then refer to tables with a name and a password on each line."),
	reference("users[].password", "required without server_accounts", "Password of the user. Without it the servers check the password, and the entry only sets the user's options."),
	reference("users[].second_password", "none", "Another password that clients may use, and that proxies try on the servers. A missing or empty file means none."),
	boolean("users[].password_hashed", "false", "password and second_password hold hashes of mysql_native_password, as the servers store them."),
	text("users[].networks", "anywhere", fmt.Sprintf("a list of at most %d addresses, networks or socket", maxNetworks), "Where the user's clients may connect from. A push closes the sessions outside."),
	text("users[].host_group", "required", "the name of a host group", "Host group of the user's sessions."),
	integer("users[].max_connections", 1000, 1, 1000000, "connections", "Maximum number of the user's connections to one proxy."),
	boolean("users[].require_tls", "false", "Refuse logins over connections that are not encrypted."),
	boolean("users[].read_split", "false", "Send the user's plain reads to the host group's read servers. A read still sees every write that was acknowledged before it began."),
	duration("users[].max_staleness", 0, 0, time.Hour, "With read_split, a read may miss other sessions' writes of this last period. The proxies then seldom ask the primary."),
	boolean("users[].split_transactions", "false", "With read_split, a replica also serves the reads of read-only transactions. Older proxies ignore the key."),
	boolean("users[].replay", "false", "After a failover, run the user's open transactions again on the new primary. The client goes on if every answer is the same. Older proxies ignore the key."),
	boolean("users[].read_binlog", "false", "Let the user read the primary's binary log through the proxies. It gets a transaction once a semi-sync replica has applied it. Older proxies refuse every reader."),
	text("users[].backend_user", "name", userRange, "Account that the user is mapped to on the backend. Needs backend_password."),
	reference("users[].backend_password", "password", "Password of backend_user."),

	{Path: "notify", Kind: KindList, Default: "none", Range: fmt.Sprintf("at most %d receivers", maxReceivers), Doc: "The receivers of messages. zeroctl notify add tests and writes them."},
	text("notify[].name", "required", nameRange+", unique", "Name of the receiver."),
	text("notify[].kind", "required", strings.Join(receiverKinds, ", "), "How the receiver is reached."),
	text("notify[].address", "required", "${secret:notify.NAME}", "The keepers' secret with the receiver's address and login."),
}

const (
	nameRange = "1 to 64 of A-Z a-z 0-9 . _ -, a letter or digit first"
	userRange = "1 to 128 bytes without spaces"

	minHold    = 100 * time.Millisecond
	maxHold    = 10 * time.Minute
	holdMargin = 3 * time.Second
)

// refusedSections configure sharding, which zero does not support.
var refusedSections = []string{"host_group_clusters", "schema_configs"}

// Built once from schema: keys by path, and the keys of each section in order.
var (
	keyByPath    = indexSchema()
	keysOf       = groupSchema()
	sectionOfKey = placesSchema()
)

func indexSchema() map[string]Key {
	index := make(map[string]Key, len(schema))
	for _, key := range schema {
		index[key.Path] = key
	}
	return index
}

func groupSchema() map[string][]string {
	groups := map[string][]string{}
	for _, key := range schema {
		parent, name := splitPath(key.Path)
		groups[parent] = append(groups[parent], name)
	}
	return groups
}

// placesSchema maps a key's name to the sections that know it.
func placesSchema() map[string][]string {
	places := map[string][]string{}
	for _, key := range schema {
		parent, name := splitPath(key.Path)
		if parent != "" {
			places[name] = append(places[name], parent)
		}
	}
	return places
}

func splitPath(path string) (parent, name string) {
	if i := strings.LastIndexByte(path, '.'); i >= 0 {
		return path[:i], path[i+1:]
	}
	return "", path
}

func section(path, preset, doc string) Key {
	return Key{Path: path, Kind: KindSection, Default: preset, Doc: doc}
}

func text(path, preset, allowed, doc string) Key {
	return Key{Path: path, Kind: KindText, Default: preset, Range: allowed, Doc: doc}
}

func reference(path, preset, doc string) Key {
	return Key{Path: path, Kind: KindReference, Default: preset, Range: "${file:/path} or ${env:NAME}", Doc: doc}
}

func boolean(path, preset, doc string) Key {
	return Key{Path: path, Kind: KindBoolean, Default: preset, Range: "true or false", Doc: doc}
}

func addresses(path, preset, allowed, doc string) Key {
	return Key{Path: path, Kind: KindAddresses, Default: preset, Range: allowed, Doc: doc}
}

func number(path, preset, allowed, doc string) Key {
	return Key{Path: path, Kind: KindNumber, Default: preset, Range: allowed, Doc: doc}
}

func integer(path string, preset, lowest, highest int64, unit, doc string) Key {
	return Key{
		Path: path, Kind: KindInteger, Doc: doc,
		Default: fmt.Sprint(preset), Range: strings.TrimSpace(fmt.Sprintf("%d to %d %s", lowest, highest, unit)),
		preset: preset, lowest: lowest, highest: highest,
	}
}

func size(path string, preset, lowest, highest int64, doc string) Key {
	key := integer(path, preset, lowest, highest, "bytes", doc)
	key.Kind = KindSize
	return key
}

func duration(path string, preset, lowest, highest time.Duration, doc string) Key {
	return Key{
		Path: path, Kind: KindDuration, Doc: doc,
		Default: formatDuration(preset), Range: durationRange(lowest, highest),
		preset: int64(preset), lowest: int64(lowest), highest: int64(highest),
	}
}

func durationRange(lowest, highest time.Duration) string {
	return formatDuration(lowest) + " to " + formatDuration(highest)
}

// formatDuration is d without the zeros that time.Duration writes: 24h, 1m30s.
func formatDuration(d time.Duration) string {
	s := d.String()
	if rest, ok := strings.CutSuffix(s, "m0s"); ok {
		s = rest + "m"
	}
	if rest, ok := strings.CutSuffix(s, "h0m"); ok {
		s = rest + "h"
	}
	return s
}
