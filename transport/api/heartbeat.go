package api

// Requests from a proxy or an agent to a keeper.
const (
	ProxyHeartbeat = "ProxyHeartbeat"
	AgentHeartbeat = "AgentHeartbeat"
)

// SystemInfo describes the host in a heartbeat. CPULoad and MemLoad are fractions: 0.5 is half.
type SystemInfo struct {
	CPULoad float64 `json:"cpuLoad"`
	MemLoad float64 `json:"memLoad"`
	LoadAvg LoadAvg `json:"loadAvg"`
}

// LoadAvg are the kernel's load averages.
type LoadAvg struct {
	Avg1Min  float64 `json:"avg1min"`
	Avg5Min  float64 `json:"avg5min"`
	Avg15Min float64 `json:"avg15min"`
}

// ProxyHeartbeatRequest is sent every [HeartbeatAnswer.IntervalMS].
type ProxyHeartbeatRequest struct {
	ClusterName string     `json:"clusterName"`
	Address     string     `json:"address"`
	Status      string     `json:"status"`
	SystemInfo  SystemInfo `json:"systemInfo"`
	ConfVersion string     `json:"confVersion"`

	Seq         uint64           `json:"seq,omitempty"`         // rises per incarnation (R10)
	Incarnation string           `json:"incarnation,omitempty"` // of the process
	Stamps      map[string]Stamp `json:"stamps,omitempty"`      // highest seen, by host group (R25)
	ConfError   string           `json:"confError,omitempty"`   // why the last push was refused
	Probes      map[string]Probe `json:"probes,omitempty"`      // of the writable datasource, by host group
	Leaseless   []string         `json:"leaseless,omitempty"`   // host groups for which the proxy has no lease and sends no writes

	InFlight map[string][]InFlight `json:"inFlight,omitempty"` // by host group: the oldest work that has been in flight for a second or more
	Held     map[string]int        `json:"held,omitempty"`     // by host group: writes that wait in the proxy

	Statements map[string]StatementCount `json:"statements,omitzero"` // by host group that has had one; nil: the proxy counts none

	Rehearsal *Rehearsal `json:"rehearsal,omitempty"` // nil: the proxy is too old to rehearse

	KnowsRewind bool `json:"knowsRewind,omitempty"` // the proxy ends its sessions when Grant.History shows a rewind
	KnowsFlavor bool `json:"knowsFlavor,omitempty"` // false: the proxy gets no grant for a MySQL group
	KnowsTries  bool `json:"knowsTries,omitempty"`  // the proxy obeys LetWritesThrough, and drains the holders of GET_LOCK
	KnowsReplay bool `json:"knowsReplay,omitempty"` // the proxy obeys a user's key replay

	KnowsEdition int `json:"knowsEdition,omitempty"` // the newest edition of the configuration that the proxy knows

	// Beside means that another process of this proxy has the ports, before or after a reload. The keepers list the sender as an instance.
	Beside  bool   `json:"beside,omitempty"`
	Version string `json:"version,omitempty"` // of the program
	// AsksOthers requests HeartbeatAnswer.Others.
	AsksOthers bool `json:"asksOthers,omitempty"`

	Reads map[string]ReadReport `json:"reads,omitempty"` // by host group that splits reads; its grant then has Readers
	Feeds []string              `json:"feeds,omitempty"` // host groups that have a user with read_binlog; their grants then have Feed

	Confirmed ConfirmedByGroup `json:"confirmed,omitempty"` // nil from an older proxy

	Replaying   []string `json:"replaying,omitempty"`   // host groups in which sessions have lost transactions to replay
	ClientsWait bool     `json:"clientsWait,omitempty"` // sessions wait for the answer, so the leader does not gather more heartbeats first

	MayReplay []string `json:"mayReplay,omitempty"` // host groups that have a user with replay
	// ReplayHolds has, by host group, the ID of the ReplayHold that the proxy obeys. It is nil from an older proxy, which obeys none.
	ReplayHolds map[string]string `json:"replayHolds,omitzero"`

	Addresses []AddressReport `json:"addresses,omitempty"`
	Behind    string          `json:"behind,omitempty"` // see Proxy.Behind

	ReaderPort int `json:"readerPort,omitempty"` // see Proxy.ReaderPort
	// Readers has the host groups whose reader port is in use, with only the servers' distances. It asks for Grant.Readers.
	Readers map[string]ReadReport `json:"readers,omitempty"`

	KnowsSites bool `json:"knowsSites,omitempty"` // the proxy obeys Grant.Site
	// Certificate is the certificate that the proxy shows to a second site, and its CA, in PEM. It is empty if that CA is unknown.
	Certificate string `json:"certificate,omitempty"`
}

// InFlight is a statement or transaction that a planned switch waits for, even if it only reads.
type InFlight struct {
	Client string `json:"client"` // connection, user and address
	ForMS  int64  `json:"forMs"`
	Lock   bool   `json:"lock,omitempty"` // the session holds a lock of GET_LOCK
}

// Probe is the result of a proxy's probes of the datasource that the proxy considers writable.
type Probe struct {
	Address       string `json:"address"`            // of the datasource that is probed
	Failures      int    `json:"failures"`           // in a row; 0: the last one succeeded
	LastSuccessMS int64  `json:"lastSuccessMs"`      // since the last successful probe was sent; -1: none succeeded
	Error         string `json:"error,omitempty"`    // of the last one
	ReadOnly      bool   `json:"readOnly,omitempty"` // the server answers but is read-only
	// NoLogin lists the datasources that probes cannot log in to, with the reason: a refused account, an
	// unresolved name or the wrong server. The proxy votes against a failover to them.
	NoLogin map[string]string `json:"noLogin,omitempty"`
	Users   *UserLogins       `json:"users,omitempty"` // logins of the configured users; nil: not tried yet
	// Encrypted means that the proxy's new connections to the group's servers use TLS. An older proxy does not say.
	Encrypted bool `json:"encrypted,omitempty"`
}

// HeartbeatAnswer gives a proxy or an agent its lease and the current state of its host groups.
type HeartbeatAnswer struct {
	Seq         uint64  `json:"seq"`
	Status      string  `json:"status,omitempty"` // the keeper's view of the sender
	ConfVersion string  `json:"confVersion,omitempty"`
	IntervalMS  int64   `json:"intervalMs"`        // until the next heartbeat
	LeaseMS     int64   `json:"leaseMs,omitempty"` // counted from when the heartbeat was sent; 0: no lease
	Grants      []Grant `json:"grants"`
	Moment      Moment  `json:"moment,omitzero"`  // to an agent: log position of the grants; zero for a frozen group, which has no grant
	Voters      []Voter `json:"voters,omitempty"` // the keepers to which the sender rehearses its routes

	// Rest lets the sender repeat its passed readiness checks slowly, because nobody reads their results and nothing changes.
	Rest bool `json:"rest,omitempty"`

	KnowsReload bool          `json:"knowsReload,omitempty"` // to a proxy: the leader lists instances
	OldKeepers  []string      `json:"oldKeepers,omitempty"`  // to a proxy: the keepers that list no instances
	Instance    bool          `json:"instance,omitempty"`    // to a proxy: the sender is listed as an instance, and not under its name
	Others      *OtherProxies `json:"others,omitempty"`      // to a proxy that asks; nil: unknown

	// NoFailover tells a dead primary's agent that automatic failover is blocked or cannot commit soon, so that the server's start need not wait for one.
	NoFailover bool `json:"noFailover,omitempty"`

	Addresses []AddressOrder `json:"addresses,omitzero"` // to a proxy; nil: its orders stay

	Avoid []string `json:"avoid,omitempty"` // to a proxy: as Grant.Avoid, and also of frozen groups
}

// OtherProxies counts the proxies of a cluster besides the one that asks.
type OtherProxies struct {
	Up   int `json:"up"`
	Well int `json:"well"` // of those, the proxies that reach every primary
}

// Grant is the current state of one host group (R4). Index and Primary always come together (R24).
type Grant struct {
	HostGroup  string     `json:"hostGroup"`
	Stamp      Stamp      `json:"stamp"`
	Committed  uint64     `json:"committed"` // generation of the last commit
	Index      int        `json:"index"`     // of the primary
	Primary    Datasource `json:"primary"`
	Open       bool       `json:"open"`                 // writes are allowed
	ReplicaSet []string   `json:"replicaSet,omitempty"` // to an agent: addresses of the recorded replicas (R17)
	Policy     string     `json:"policy,omitempty"`     // to an agent: PolicyLossless or PolicyAvailable

	ReplicaVersion uint64 `json:"replicaVersion,omitempty"` // to an agent: of the record that ReplicaSet is from
	Acknowledge    bool   `json:"acknowledge,omitempty"`    // to a replica's agent: the replica is recorded and may acknowledge (R20)
	Degraded       bool   `json:"degraded,omitempty"`       // to the primary's agent: commits wait for no acknowledgement, by a recorded decision (R20)
	// Members are the group's servers in configuration order. Their ids reveal an address that leads to the
	// wrong server.
	Members []Datasource `json:"members,omitempty"`
	// Avoid tells an agent at a restored site which Members its checks must not log in to, because they may be the original site's.
	Avoid []string `json:"avoid,omitempty"`
	// Failsafe says that the group uses failsafe mode. Peers are the group's listening agents. Agents and
	// proxies keep both for when no keeper is reachable.
	Failsafe bool   `json:"failsafe,omitempty"`
	Peers    []Peer `json:"peers,omitempty"`
	// Cluster tells an agent whose proxies may borrow its leases.
	Cluster string `json:"cluster,omitempty"`
	// Donors are the other agents with which an agent rehearses a clone.
	Donors []Peer `json:"donors,omitempty"`
	// Drain tells a proxy that the group is held and that the lease covers only work in flight. Such a grant
	// extends a valid lease and never revives an expired one.
	Drain bool `json:"drain,omitempty"`
	// PauseMS tells a proxy how long open transactions wait for the next lease (R12d); 0 from an older keeper: they end with the lease.
	// PauseWrites includes running writes, because the primary's agent lets read_only=1 wait for them (R43).
	PauseMS     int64 `json:"pauseMs,omitempty"`
	PauseWrites bool  `json:"pauseWrites,omitempty"`
	// Reign tells an agent since when received transactions count (R27). Position is the live primary's
	// position, sent to an agent that lost its memory. A replica that reaches Position can be trusted again.
	Reign    uint64 `json:"reign,omitempty"`
	Position string `json:"position,omitempty"`
	// Lost lists replicas whose agents are lost and that are unrecorded or may become so. The primary's agent
	// reports which of them are not connected (R20), and disconnects the unrecorded ones.
	Lost []Datasource `json:"lost,omitempty"`
	// Full names those of Lost that are listed for a full disk. The primary's agent disconnects them at each check, because
	// a receiver may connect once more before it waits for room, and then cannot be stopped.
	Full []string `json:"full,omitempty"`
	// Events lists for the primary's agent the events that ran on the previous primary and are disabled on this
	// one.
	Events []string `json:"events,omitempty"`

	// PrimaryEvents tells a replica's agent the events that run on the primary. It is nil if the leader does not know them,
	// or if the agent has reported the same list.
	PrimaryEvents []string `json:"primaryEvents,omitzero"`
	// EventMarks are about Events or PrimaryEvents, as the primary on which those ran had them.
	EventMarks EventMarks `json:"eventMarks,omitzero"`
	// Apart tells a replica's agent why its server stays outside the record, if it does.
	Apart string `json:"apart,omitempty"`
	// Errant and Drift tell a replica's agent what the keepers hold against its server's data: the GTIDs of its own writes, and
	// the result of a comparison of rows.
	Errant string `json:"errant,omitempty"`
	Drift  string `json:"drift,omitempty"`
	// LoadedDump are the GTIDs of a dump that a MySQL replica lacks, once the keepers have recorded that it lacks the dump's rows.
	// Its agent adds them to gtid_purged, because the primary would otherwise refuse the replica's next connection.
	LoadedDump string `json:"loadedDump,omitempty"`
	// Uncompared means that the server has failed as the primary, and that its rows were not compared since.
	Uncompared bool `json:"uncompared,omitempty"`
	// Replaced goes to the agent of a MySQL server that does not replicate, if a lossless failover last took the primary role from it.
	Replaced *Replacement `json:"replaced,omitempty"`

	History *History `json:"history,omitempty"` // nil: the group was never rewound
	// HoldReads tells a proxy that reads wait too, because the primary lacks writes, or may show rows that a failover or
	// the undoing of a rewind takes back.
	HoldReads bool `json:"holdReads,omitempty"`

	Admission *Admission `json:"admission,omitempty"` // to an agent (R29)
	// ReplicationTLS tells an agent how the group's other servers replicate, for a server that never had a source.
	// nil: no agent has said.
	ReplicationTLS *ReplicationTLS `json:"replicationTls,omitempty"`

	Flavor string `json:"flavor,omitempty"` // of the group: FlavorMySQL, or empty for MariaDB

	Readers []ReadServer `json:"readers,omitempty"` // to a proxy that splits reads: which servers may serve them
	Feed    *FeedGrant   `json:"feed,omitempty"`    // to a proxy that names the group in Feeds

	// Stopping tells a proxy which servers have announced a clean stop, so that it does not take their end for a crash.
	Stopping []string `json:"stopping,omitempty"`

	Confirmed    Confirmed  `json:"confirmed,omitzero"`     // to a proxy
	OthersReplay bool       `json:"othersReplay,omitempty"` // to a proxy: another one lists the group in Replaying
	ReplayHold   ReplayHold `json:"replayHold,omitzero"`    // to a proxy

	Stop *StopVerdict `json:"stop,omitempty"` // to an agent that reports Stopping; nil from an older keeper
	// InUse tells the agent of a replica that a proxy reports ReadServer.InUse. A restart waits for that to end.
	InUse bool `json:"inUse,omitempty"`

	// ClosedForClone tells the primary's agent to keep its server read-only, because no replica acknowledges and waiting
	// commits would block the copy that makes one.
	ClosedForClone bool `json:"closedForClone,omitempty"`

	Membership *Membership `json:"membership,omitempty"` // to a replica's agent; nil from an older keeper

	// PurgeForSpace lets an agent purge binary logs before their time when their volume is short of space.
	PurgeForSpace bool `json:"purgeForSpace,omitempty"`
	// ServerAccounts lets an agent create the procedures with which proxies check the logins of the server's accounts.
	ServerAccounts bool `json:"serverAccounts,omitempty"`
	// CheckKey says that those procedures ask for the key of ShareLoginKeys.
	CheckKey bool `json:"checkKey,omitempty"`
	// PrimaryMoved means that a replica's source may be a former address of the primary, even in a group that has never switched.
	PrimaryMoved bool `json:"primaryMoved,omitempty"`

	// Site is the group's role. Open keeps its meaning at a standby, whose primary then follows the source instead of opening.
	Site SiteRole `json:"site,omitzero"`
}

// Membership says whether a host group could rely on a replica if another server stopped now.
type Membership struct {
	Started int64  `json:"started"`         // the server process that the keepers have judged
	Lacks   string `json:"lacks,omitempty"` // why not; empty: it could
}

// MySQLStatus describes the database server in an agent's heartbeat.
type MySQLStatus struct {
	Status    int    `json:"status"`    // 0 dead, 1 live
	Connected int    `json:"connected"` // threads
	Memory    uint64 `json:"memory"`    // bytes resident, 0 when unknown
	// Unsupported means that zero does not drive this server. Status is then 0, although the server may run.
	Unsupported bool `json:"unsupported,omitempty"`
}

// AgentHeartbeatRequest reports the state of an agent and its server to the leader.
type AgentHeartbeatRequest struct {
	Address    string      `json:"address"` // of the datasource, as in the configuration
	MySQL      MySQLStatus `json:"mysql"`
	SystemInfo SystemInfo  `json:"systemInfo"`

	Seq         uint64 `json:"seq,omitempty"`
	Incarnation string `json:"incarnation,omitempty"`
	Listen      string `json:"listen,omitempty"`
	Version     string `json:"version,omitempty"`
	ServerID    string `json:"serverId,omitempty"`
	ReadOnly    bool   `json:"readOnly,omitempty"`
	Role        string `json:"role,omitempty"` // primary, replica or none
	Stamp       Stamp  `json:"stamp,omitzero"` // highest seen (R25)
	HostGroup   string `json:"hostGroup,omitempty"`
	Alarm       string `json:"alarm,omitempty"` // a problem that needs an operator
	Unfit       string `json:"unfit,omitempty"` // why the server cannot become the primary in any switch

	// Stopping identifies a clean stop of the server, from its announcement until the server runs again. It asks the
	// keepers to move the server's role elsewhere.
	Stopping string `json:"stopping,omitempty"`
	// AwaitsTurn identifies a clean stop that is not announced yet. Grant.Stop says under this id when its turn has come.
	AwaitsTurn string `json:"awaitsTurn,omitempty"`

	// Empty means that the server's data directory was newly initialised, and has none of its group's data (R42).
	Empty bool `json:"empty,omitempty"`

	Passwords PasswordReport `json:"passwords,omitzero"`

	// Twin means that the keepers refused this process, because another agent runs for the datasource.
	Twin bool `json:"twin,omitempty"`

	// Findings are what the agent found on its host. The keeper sets their subject, group and anchor.
	Findings []Finding `json:"findings,omitempty"`
	// Settings is nil if the agent is too old for its group's settings.
	Settings *SettingsReport `json:"settings,omitempty"`
	// Rehearsal is nil if the agent is too old to rehearse.
	Rehearsal *Rehearsal `json:"rehearsal,omitempty"`

	// Dead means that the server's process is confirmed gone and only its agent will start it. A slow, hung or
	// unreachable server is not dead.
	Dead bool `json:"dead,omitempty"`
	// A replica's view of its source.
	Source    string `json:"source,omitempty"`    // its address
	Receiving bool   `json:"receiving,omitempty"` // the IO thread is connected to it
	HeardMS   int64  `json:"heardMs,omitempty"`   // since the source last sent anything, including heartbeats; -1: unknown
	Received  string `json:"received,omitempty"`  // GTID position up to which events are in the relay log
	Applied   string `json:"applied,omitempty"`   // GTID position up to which they are executed
	LagMS     int64  `json:"lagMs,omitempty"`     // -1 when unknown

	// HungMS is how long the running server has answered nothing, not even a new connection. It is 0 for a
	// server that answers or is dead.
	HungMS int64 `json:"hungMs,omitempty"`
	// StalledMS is how long a responsive server has finished none of its pending commits. Waits for an
	// acknowledgement or a lock do not count.
	StalledMS int64 `json:"stalledMs,omitempty"`
	// DiskHungMS is how long a write to the data directory of a primary's agent has hung.
	DiskHungMS int64 `json:"diskHungMs,omitempty"`

	// The generation and the primary of the last committed switch that the agent remembers (R25).
	Committed uint64   `json:"committed,omitempty"`
	Primary   string   `json:"primary,omitempty"`
	LastLagMS int64    `json:"lastLagMs,omitempty"` // last known lag, kept when the source is gone; -1: never known
	Zone      string   `json:"zone,omitempty"`      // of the host
	SemiSync  SemiSync `json:"semiSync,omitzero"`
	Position  string   `json:"position,omitempty"` // GTID position of its own binary log
	// On a primary: the replica set that the agent has stored durably (R17), and its version.
	ReplicaSet     []string `json:"replicaSet,omitempty"`
	ReplicaVersion uint64   `json:"replicaVersion,omitempty"`

	// HighWater is the furthest position that a replica received during Reign (R27), even if the relay log was
	// lost since. Forgot means that the agent lost its memory, so the replica may have received more.
	HighWater string `json:"highWater,omitempty"`
	Reign     uint64 `json:"reign,omitempty"`
	Forgot    bool   `json:"forgot,omitempty"`
	UptimeS   int64  `json:"uptimeS,omitempty"` // of the server
	DelayS    int64  `json:"delayS,omitempty"`  // the replica's MASTER_DELAY

	// HostCrashed means that the replica's host went down uncleanly, so HighWater may be too low (R36). Forgot is set too,
	// unless the replica synced its relay log. BootedMS is how long the agent has run after any restart of its host. Both
	// end when the server has caught up with the primary, or has opened as the primary.
	HostCrashed bool  `json:"hostCrashed,omitempty"`
	BootedMS    int64 `json:"bootedMs,omitempty"`

	// ServerCrashed means that the process named by Started began with a crash recovery, or that the agent could not tell.
	// An agent that starts beside an admitted primary does not check.
	ServerCrashed bool `json:"serverCrashed,omitempty"`
	// LastCrash is Started of the first process that the agent saw after a MariaDB server's last crash, or 0. It outlasts
	// restarts of the server and the agent.
	LastCrash int64 `json:"lastCrash,omitempty"`

	// Written changes whenever the server writes, with or without the binary log. 0: unknown.
	Written uint64 `json:"written,omitempty"`

	// NoFollow are the group's other servers that this one could not replicate from, with the reason.
	NoFollow map[string]string `json:"noFollow,omitempty"`
	// Locks are the sessions of the server that others wait for; nil: none.
	Locks *Locks `json:"locks,omitempty"`
	// Backlog is zero while a replica keeps up, and from an older agent.
	Backlog Backlog `json:"backlog,omitzero"`
	// RoundTripsUS are the round-trip times from this host to the group's other servers, as last measured.
	RoundTripsUS map[string]int64 `json:"roundTripsUs,omitempty"`
	// ReplicationTLS is how the server replicates, or last did; nil: unknown.
	ReplicationTLS *ReplicationTLS `json:"replicationTls,omitempty"`

	Clients *ClientView `json:"clients,omitempty"` // as last seen; kept when the server is dead

	// CatchesUp means that agent and server can take both sides of a failover's catch-up (CatchUpDatasource).
	CatchesUp bool `json:"catchesUp,omitempty"`
	// Parks means that the replica would obey ParkDatasource now.
	Parks bool `json:"parks,omitempty"`
	// IgnoresSource means that the replica drops its source's transactions. It may have acknowledged more than Received shows.
	IgnoresSource bool `json:"ignoresSource,omitempty"`

	Tasks   AgentTasks `json:"tasks,omitzero"`
	Archive Archive    `json:"archive,omitzero"`

	// Fencing means that read_only=1 is due, waits in the server, or may have taken effect since ReadOnly was read.
	Fencing      bool `json:"fencing,omitempty"`
	KnowsFencing bool `json:"knowsFencing,omitempty"`

	KnowsApart bool `json:"knowsApart,omitempty"` // false: the agent ignores Grant.Apart

	KnowsRewind bool     `json:"knowsRewind,omitempty"` // the agent stores Grant.History, and obeys ApartAbandoned
	History     *History `json:"history,omitempty"`     // as stored (R31)

	Acknowledgers *Acknowledgers `json:"acknowledgers,omitempty"` // of a primary (R28); nil: unknown
	// Released is a position that covers commits which a KILL or a setting released without an acknowledgement (R28, R37).
	Released string `json:"released,omitempty"`
	// Started is when the server's process started, in unix seconds. Restart asks for that process's admission (R29).
	Started int64    `json:"started,omitempty"`
	Restart *Restart `json:"restart,omitempty"`

	KnowsEdition int `json:"knowsEdition,omitempty"` // the newest edition of the configuration that the agent knows
	// CheckKeyID identifies the key that the agent has from ShareLoginKeys, or is "none". It is empty if the agent takes no such order.
	CheckKeyID string `json:"checkKeyId,omitempty"`

	KnowsFlavor bool `json:"knowsFlavor,omitempty"` // false: the agent gets no grant for a MySQL group
	// Flavor, ServerVersion and ServerUUID describe the server as last seen. They are empty if it never answered.
	Flavor        string `json:"flavor,omitempty"`
	ServerVersion string `json:"serverVersion,omitempty"`
	ServerUUID    string `json:"serverUuid,omitempty"` // MySQL only
	// GTIDPurged are the transactions that a MySQL server has, but cannot supply from its binary log.
	GTIDPurged string `json:"gtidPurged,omitempty"`
	// ClosedLog comes with Dead, from a MySQL server that closed its binary log in a shutdown. It is the set at the log's
	// end. A shutdown confirms commits that no replica has, so a lossless failover must cover the set. It is empty after
	// a crash. It is "unknown" if the agent cannot read the log.
	ClosedLog string `json:"closedLog,omitempty"`

	Disks *Disks `json:"disks,omitempty"` // nil from an older agent

	Site *SiteReport `json:"site,omitempty"` // nil from an older agent, which gets no grant for a group that does not write
}
