package model

// Assumption is something that rules take for granted about the world.
type Assumption struct {
	Rules   []string
	Text    string
	Kinds   []string // the findings that report a breach
	Entries []string // the entries of jepsen/suites/healthy that break the assumption, or that test its limits
	Note    string   // what else holds the assumption, or why nothing can check it
}

// Assumptions returns the assumptions of all rules. RULES.md lists them, and jepsen/suites/healthy checks their names.
func Assumptions() []Assumption {
	list := func(names ...string) []string { return names }
	return []Assumption{
		{
			Rules: list("R1", "R6", "R7", "R9"), Text: "A majority of the keepers runs, can meet, and can store entries.",
			Kinds:   list("no-leader", "few-keepers", "keeper-unreachable", "keeper-disk", "keeper-disk-low", "keeper-route-broken"),
			Entries: list("keeper-down", "keeper-disk-full", "following-keepers-cannot-meet", "leader-restarted", "leader-dies-too"),
		},
		{
			Rules: list("R1", "R7"), Text: "The keepers form one group, and have one state.",
			Kinds: list("keepers-split", "keepers-differ"),
		},
		{
			Rules: list("R1", "R6", "R16"), Text: "A disk keeps what it has synced.",
			Note: "Nothing can check this before the power fails. A keeper refuses damaged files at its start.",
		},
		{
			Rules: list("R2"), Text: "Every keeper has the same `--lease`.",
			Kinds: list("keeper-settings-differ"), Entries: list("keeper-with-other-lease"),
		},
		{
			Rules: list("R3", "R10", "R13", "R18", "R46"), Text: "The rate of every clock is correct within 0.5 %.",
			Note: "Nothing can check this, because a guest whose clocks stop cannot notice that. Wall clocks do not matter.",
		},
		{
			Rules: list("R4", "R11", "R12", "R39"), Text: "Clients write only through proxies.",
			Note: "Nothing can tell a client from an operator. `read_only` still stops a direct client on every server but the primary.",
		},
		{
			Rules: list("R4", "R11"), Text: "Every proxy runs the live configuration, and reaches every server.",
			Kinds:   list("config-refused", "config-outdated", "proxy-down", "probe-refused", "secret-unreadable"),
			Entries: list("proxy-down", "proxy-crashed-once", "proxies-cannot-reach-replica", "probe-account-locked", "client-password-file-lost"),
		},
		{
			Rules: list("R4"), Text: "Every candidate serves the clients as the primary does.",
			Kinds:   list("replica-differs"),
			Entries: list("client-password-changed", "client-password-expired", "client-may-not-write", "other-sql-mode", "other-time-zone", "small-packets"),
		},
		{
			Rules: list("R5", "R14", "R35"), Text: "One process stands behind each proxy's name and each agent's server.",
			Kinds: list("twin-proxy", "twin-agent"), Entries: list("twin-proxy", "twin-agent"),
		},
		{
			Rules: list("R8", "R16"), Text: "Agents and proxies can write to their data directories.",
			Kinds:   list("agent-disk", "proxy-disk", "server-conf-unwritable"),
			Entries: list("agent-disk-full", "agent-disk-read-only", "primary-agent-disk-full", "proxy-disk-full"),
		},
		{
			Rules: list("R8", "R16", "R27"), Text: "An agent's data directory is its own, and lasts.",
			Kinds: list("stamp-implausible", "failover-obstacle"), Entries: list("agent-lost-its-memory", "agent-restarted"),
			Note: "An agent with an empty directory assumes the worst until its replica has caught up. Nothing can notice an older copy of the directory.",
		},
		{
			Rules: list("R13", "R17", "R19"), Text: "Every semi-sync replica and its agent answer.",
			Kinds:   list("agent-silent", "agent-missing", "server-down", "server-hangs", "replica-unrecorded"),
			Entries: list("agent-down", "agent-cannot-hear-keepers", "replica-down", "replica-frozen"),
		},
		{
			Rules: list("R14", "R15", "R19", "R22"), Text: "An agent can log in to its server, and has all its privileges.",
			Kinds: list("agent-privileges", "agent-login-refused", "agent-secret"),
			Entries: list("revoked-read-only-admin", "revoked-replication-slave-admin", "revoked-connection-admin", "agent-password-changed",
				"replication-password-file-lost"),
		},
		{
			Rules: list("R14"), Text: "Nobody else turns `read_only` off.",
			Kinds: list("replica-writable"), Entries: list("replica-made-writable"),
			Note: "The agent turns it on again. A write in between is an errant transaction.",
		},
		{
			Rules: list("R15", "R22", "R43"), Text: "The agent or its guard runs, and may kill the server.",
			Kinds: list("guard-down", "server-unkillable"),
			Note:  "Nothing can fence a server whose agent and guard both hang. The proxies then still refuse its writes (R12).",
		},
		{
			Rules: list("R17", "R18"), Text: "With failsafe, the agents and proxies reach every agent.",
			Kinds: list("agent-not-listening", "peer-unreachable", "lend-refused"), Entries: list("no-failsafe", "failsafe-with-wrong-token"),
		},
		{
			Rules: list("R19", "R20", "R37", "R44"), Text: "The primary confirms a commit only after a replica has received it.",
			Kinds:   list("semi-sync-off", "group-degraded"),
			Entries: list("semi-sync-times-out", "semi-sync-after-commit", "semi-sync-needs-no-replica", "semi-sync-turned-off"),
			Note:    "The agent sets the variables of semi-sync back at its next look, and reports that semi-sync was off. If the primary dies first, only the proxies' positions show it (R39).",
		},
		{
			Rules: list("R19", "R27", "R36", "R41", "R53"), Text: "A replica keeps what it has acknowledged while its host runs.",
			Kinds: list("setting-risky", "start-unsafe"), Entries: list("replica-crashed-once", "replica-from-old-image", "stop-slave"),
			Note: "After a power cut only the primary has the last writes, unless the replica [syncs its relay log](../../docs/start/concepts.md#acknowledged-writes).",
		},
		{
			Rules: list("R19"), Text: "A candidate can apply what it has received, and soon.",
			Kinds:   list("replica-lag", "replication-broken", "server-disk"),
			Entries: list("replication-delay", "lasting-table-lock", "late-table-lock", "late-global-lock", "applier-misses-a-table", "log-disk-nearly-full"),
		},
		{
			Rules: list("R19", "R27", "R38"), Text: "A server applies and logs every transaction that its GTIDs claim.",
			Kinds: list("replica-differs", "setting-unsafe"), Entries: list("replication-filter", "binlog-filter", "no-log-slave-updates", "skips-errors"),
			Note: "Nothing sees a filter that is set and removed between two readings, which are up to 5 s apart.",
		},
		{
			Rules: list("R19"), Text: "A candidate can catch up from the replica that has received most.",
			Kinds: list("failover-obstacle"), Entries: list("never-replica-ahead", "preferred-replica-behind", "far-zone-ahead"),
		},
		{
			Rules: list("R19", "R27"), Text: "Equal GTIDs mean equal rows.",
			Kinds: list("replica-drifted", "primary-drifted"),
			Note:  "Only a [comparison](../../docs/ha/verify.md) shows a skipped transaction or a write with `sql_log_bin=0`.",
		},
		{
			Rules: list("R19", "R23"), Text: "Every replica can replicate from every other server.",
			Kinds:   list("source-refused", "binlogs-purged"),
			Entries: list("revoked-replication-slave", "replication-password-changed", "replication-needs-tls", "replicas-cannot-meet", "logs-purged"),
		},
		{
			Rules: list("R20", "R28"), Text: "The primary's agent sees every server that acknowledges.",
			Kinds: list("stranger", "strangers-unchecked", "agent-privileges"), Entries: list("stranger-acknowledges", "foreign-replica", "revoked-process-on-primary"),
			Note: "In an unmanaged replica's first heartbeat, only the proxies' positions show its acknowledgements (R39).",
		},
		{
			Rules: list("R21", "R52"), Text: "Every `my.cnf` starts its server read-only.",
			Kinds: list("start-unsafe"), Entries: list("starts-writable"),
			Note: "With `--check-option-files`, the agent reports an edit before the server's next start.",
		},
		{
			Rules: list("R22", "R40"), Text: "Nobody kills a commit that waits for an acknowledgement.",
			Kinds: list("stranger-writes"), Note: "Nothing can prevent a `KILL` on the server.",
		},
		{
			Rules: list("R23"), Text: "Nothing holds the next failover back.",
			Kinds:   list("brake", "maintenance", "failover-unreviewed", "failover-obstacle", "veto-broken"),
			Entries: list("brake", "maintenance", "earlier-failover", "never-any-replica", "veto-program-missing"),
			Note:    "Nothing can know the next answer of a veto that works.",
		},
		{
			Rules: list("R24"), Text: "Every server has a `server_id` of its own.",
			Kinds: list("server-id-twice"), Entries: list("twin-server-id"),
		},
		{
			Rules: list("R25"), Text: "Keepers that have lost their state notice that.",
			Kinds: list("group-frozen", "keepers-empty"), Entries: list("keepers-empty"),
		},
		{
			Rules: list("R26"), Text: "Only administrators can write despite `read_only`.",
			Kinds: list("read-only-bypassed"), Entries: list("account-bypasses-read-only"),
		},
		{
			Rules: list("R26", "R27"), Text: "Only the primary begins transactions.",
			Kinds: list("rebuild-needed", "errant-transactions", "second-source"), Entries: list("errant-transaction", "errant-in-another-domain", "second-source"),
		},
		{
			Rules: list("R27", "R29"), Text: "The agents can read and compare all positions.",
			Kinds: list("received-unreadable", "gtids-unreadable", "setting-unsafe"), Entries: list("gtid-not-strict", "second-gtid-domain"),
		},
		{
			Rules: list("R29"), Text: "A restarted primary's GTIDs and InnoDB's log show what it has lost.",
			Kinds: list("primary-restarted", "data-rewound"), Entries: list("primary-from-old-image"),
			Note: "Nothing can see what a crash took from MyISAM and Aria tables.",
		},
		{
			Rules: list("R30"), Text: "Every agent names its zone, and a replica runs outside the primary's zone.",
			Kinds:   list("zone-unknown", "zone-unacknowledged", "zone-rule-relaxed"),
			Entries: list("zone-rule", "zone-rule-in-one-zone", "whole-zone-lost"),
			Note:    "Nothing can check that two zones fail independently.",
		},
		{
			Rules: list("R20", "R30"), Text: "An asynchronous replica does not acknowledge, and the next primary still has a replica that does.",
			Kinds:   list("apart-recorded", "apart-agent-old", "failover-unacknowledged"),
			Entries: list("observer", "delayed-observer", "filtered-observer", "hands-off", "hands-off-one-of-two"),
		},
		{
			Rules: list("R42"), Text: "Whoever initialises a data directory leaves `zero-empty` in it, and gives the server a new `server_id`.",
			Note:  "Nothing can tell an unmarked directory from that of a server without writes. `zeroagent supervise` does both.",
			Kinds: list("server-empty", "primary-empty"),
		},
		{
			Rules: list("R31"), Text: "After an in-place PITR, every other server can be rebuilt.",
			Kinds: list("history-abandoned", "rewind-open", "rewind-holds-writes"),
		},
		{
			Rules: list("R32"), Text: "The primary's agent outlives a shutdown of its server, and reaches the keepers afterwards.",
			Note: "Nothing can tell a lost host from one that was shut down and then lost.",
		},
		{
			Rules: list("R47"), Text: "The grant tables hold what the server enforces, and proxies and servers find the same name for a client's address.",
			Note: "Nothing can check this: follow an edit of those tables with FLUSH PRIVILEGES.",
		},
		{
			Rules: list("R48"), Text: "No account that bypasses `read_only` writes to an outside source after the move.",
			Kinds: list("source-written"),
		},
		{
			Rules: list("R49", "R51"), Text: "The source keeps its binary logs until the standby has them, and the standby's agents can log in as an administrator.",
			Kinds: list("standby-behind", "source-purges"),
		},
		{
			Rules: list("R50"), Text: "No client reaches a lost site until that site reaches its peer.",
			Note:  "Nothing can fence a site that cannot be reached.",
			Kinds: list("site-silent", "site-frozen"),
		},
		{
			Rules: list("R45"), Text: "InnoDB stores a transaction's GTID with its commit, and creates its temporary tablespaces anew before each crash recovery.",
			Note: "Nothing can check this on a running server.",
		},
		{
			Rules: list("R24", "R33", "R34"), Text: "A group has one flavour, and each MySQL server has a `server_uuid` of its own and a set of bounded length.",
			Kinds: list("flavor-differs", "too-old-for-mysql", "server-uuid-twice", "transactions-skipped", "gtid-set-long"),
		},
	}
}
