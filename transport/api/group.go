package api

import "time"

// Requests from an operator to a keeper.
const (
	GroupList        = "GroupList"
	GroupThaw        = "GroupThaw"
	GroupMaintenance = "GroupMaintenance"
	GroupWriteAlone  = "GroupWriteAlone"
)

// FleetResume ends the suspension of a site that was rebuilt from backups. Its body and its answer are empty, and it is safe to repeat.
const FleetResume = "FleetResume"

// Group is a host group as the keepers know it.
type Group struct {
	Name        string        `json:"name"`
	Cluster     string        `json:"cluster"`
	Writable    int           `json:"writable"`
	Primary     string        `json:"primary"` // address of the writable datasource
	Datasources []GroupMember `json:"datasources"`
	Stamp       Stamp         `json:"stamp"`
	Committed   uint64        `json:"committed"`
	OpenSwitch  string        `json:"openSwitch,omitempty"`
	LastSwitch  string        `json:"lastSwitch,omitempty"`

	HungAfterMS int64 `json:"hungAfterMs,omitempty"` // how long the primary may hang before a failover; 0: no limit

	Frozen         string       `json:"frozen,omitempty"` // R25: why writes are refused until the primary is known again
	Waits          []string     `json:"waits,omitempty"`  // what the leader awaits before it thaws the group
	Thawed         string       `json:"thawed,omitempty"` // how the last freeze ended
	Maintenance    *Hold        `json:"maintenance,omitempty"`
	Brake          *Hold        `json:"brake,omitempty"` // of the whole cluster
	CooldownLeftMS int64        `json:"cooldownLeftMs,omitempty"`
	AckPending     *PendingAck  `json:"ackPending,omitempty"`
	Detail         *GroupDetail `json:"detail,omitempty"`   // when the group was asked for by name
	Policy         string       `json:"policy,omitempty"`   // PolicyLossless or PolicyAvailable
	Degraded       *Degraded    `json:"degraded,omitempty"` // nil: commits wait for an acknowledgement
	Failsafe       bool         `json:"failsafe,omitempty"` // agents may keep the primary writable without keepers

	ZonesRelaxed *Hold `json:"zonesRelaxed,omitempty"` // an operator has suspended cross_zone_ack

	LagMS *int64 `json:"lagMs,omitempty"` // of the replica that is furthest behind; nil: no replica reports a lag
	Held  int    `json:"held,omitempty"`  // writes that wait in all proxies

	ArchiveAgeMS *int64 `json:"archiveAgeMs,omitempty"` // every older transaction is archived; nil: no continuous archive

	Flavor string `json:"flavor,omitempty"` // FlavorMySQL, or empty for MariaDB

	Protections  []Protection `json:"protections,omitempty"`  // only in the leader's ClusterView
	SingleLosses []SingleLoss `json:"singleLosses,omitempty"` // likewise

	WriteAlone bool `json:"writeAlone,omitempty"` // the primary goes on when no replica acknowledges

	Verify *VerifySummary `json:"verify,omitempty"` // nil: its data was never compared, and it has no schedule for that

	ServiceAddress string `json:"serviceAddress,omitempty"` // of its cluster, IP:port

	Site *Site `json:"site,omitempty"` // nil: the group has neither a source nor a second site

	Suspended bool `json:"suspended,omitempty"` // its fleet was restored from backups, and touches nothing outside itself
}

// GroupMember is one datasource of a group.
type GroupMember struct {
	Index    int    `json:"index"`
	Address  string `json:"address"`
	ServerID string `json:"serverId,omitempty"`
	Role     string `json:"role"`  // as its agent last reported
	Agent    string `json:"agent"` // status of its agent, "none" without one
	ReadOnly bool   `json:"readOnly"`
	Alarm    string `json:"alarm,omitempty"`
	Says     string `json:"says,omitempty"`    // while the group is frozen: what its agent knows of the primary
	Replica  string `json:"replica,omitempty"` // state of a recorded replica
	Listen   string `json:"listen,omitempty"`  // where its agent listens for the group's other machines

	LagMS  *int64 `json:"lagMs,omitempty"`  // of a replica, with its delay; nil: unknown
	DelayS int64  `json:"delayS,omitempty"` // its MASTER_DELAY

	Apart    string `json:"apart,omitempty"`    // why the replica stays outside the record
	HandsOff *Hold  `json:"handsOff,omitempty"` // with ApartHandsOff

	Differences []Difference `json:"differences,omitempty"` // from the primary, as clients would notice them

	BackupPolicy string `json:"backupPolicy,omitempty"` // as Archive.Policy
}

// GroupListRequest lists host groups; Name picks one.
type GroupListRequest struct {
	Name string `json:"name,omitempty"`
	Page
}

// GroupListAnswer answers GroupList.
type GroupListAnswer struct {
	Groups []Group `json:"groups"`
	Next   string  `json:"next,omitempty"`
}

// GroupThawRequest names the primary of a frozen group. Without Apply nothing changes, and the answer lists
// the evidence and the consequences.
type GroupThawRequest struct {
	HostGroup string `json:"hostGroup"`
	Primary   string `json:"primary"` // address
	Reason    string `json:"reason,omitempty"`
	Apply     bool   `json:"apply,omitempty"`
}

// GroupThawAnswer answers GroupThaw.
type GroupThawAnswer struct {
	Done     bool           `json:"done"`
	Frozen   string         `json:"frozen,omitempty"` // reason for the freeze
	Waits    []string       `json:"waits,omitempty"`  // what the keepers would wait for
	Agents   []GroupWitness `json:"agents,omitempty"`
	Warnings []string       `json:"warnings,omitempty"` // evidence against that primary
	Next     string         `json:"next,omitempty"`     // what is left to do after the thaw
}

// GroupWitness is what the agent of a datasource knows.
type GroupWitness struct {
	Address string `json:"address"`
	Says    string `json:"says"`
	Has     string `json:"has,omitempty"`  // GTID position that the server has received or applied
	Most    bool   `json:"most,omitempty"` // no reporting server is further ahead
}

// Policies of a host group: what a failover may lose.
const (
	PolicyLossless  = "lossless"  // nothing: refused when an acknowledged write might be missing
	PolicyAvailable = "available" // the best remaining replica is promoted, and possible losses are recorded
)

// Datasource names a database server.
type Datasource struct {
	Address  string `json:"address"`            // host:port, as in the configuration
	ServerID string `json:"serverId,omitempty"` // its identity, once an agent reported it
}

// GroupWriteAloneRequest lets a group write without replicas for a time, by the rules of write_alone.
type GroupWriteAloneRequest struct {
	HostGroup string `json:"hostGroup"`
	ForMS     int64  `json:"forMs,omitempty"` // 0 ends that time
	Reason    string `json:"reason,omitempty"`
}

// GroupMaintenanceRequest starts or ends maintenance. Only an operator can switch a host group in
// maintenance.
type GroupMaintenanceRequest struct {
	HostGroup string `json:"hostGroup"`
	On        bool   `json:"on"`
	Reason    string `json:"reason,omitempty"` // required with On
	ForMS     int64  `json:"forMs,omitempty"`  // 0: until an operator ends it
}

// Hold describes an active maintenance or brake.
type Hold struct {
	By     string     `json:"by"`
	Reason string     `json:"reason"`
	Since  time.Time  `json:"since"`
	Until  *time.Time `json:"until,omitempty"` // nil: until an operator ends it
}

// GroupSettings are a host group's switch settings. Durations are in milliseconds.
type GroupSettings struct {
	EnableSwitch    bool     `json:"enableSwitch"`
	AutoFailover    bool     `json:"autoFailover"`
	Policy          string   `json:"policy"`
	NeedVote        bool     `json:"needVote"`
	VoteRatio       int      `json:"voteApproveRatio"`
	Probes          int      `json:"backendPingCount"`
	NeedLoadCheck   bool     `json:"needLoadCheck"`
	SafeLoad        float64  `json:"safeLoad"`
	NeedBinlogCheck bool     `json:"needBinlogCheck"`
	SafeBinlogDelay int64    `json:"safeBinlogDelay"` // bytes
	BinlogWaitMS    int64    `json:"binlogWaitTimeMs"`
	FrequencyMS     int64    `json:"frequencyMs"`
	DrainTimeoutMS  int64    `json:"drainTimeoutMs"`
	FenceTimeoutMS  int64    `json:"fenceTimeoutMs"`
	AutoAckAfterMS  int64    `json:"autoAckAfterMs"`
	SafeLagMS       int64    `json:"safeLagMs"`
	Prefer          []string `json:"prefer,omitempty"`
	Never           []string `json:"never,omitempty"`
	AutoClone       bool     `json:"autoClone,omitempty"`
	CloneAlone      bool     `json:"cloneAlone,omitempty"`
	WriteAlone      bool     `json:"writeAlone,omitempty"`
	Observers       []string `json:"observers,omitempty"`
	CrossZoneAck    bool     `json:"crossZoneAck,omitempty"`

	FailoversPerHour int `json:"failoversPerHour,omitempty"`
}

// GroupDetail is what GroupList adds when one group is asked for by name.
type GroupDetail struct {
	Settings GroupSettings `json:"settings"`
	Open     *Switch       `json:"openSwitch,omitempty"`
	Last     *Switch       `json:"lastSwitch,omitempty"`
	Refused  *Refused      `json:"lastRefused,omitempty"`
	Proxies  []Proxy       `json:"proxies"` // of its cluster
	Agents   []Agent       `json:"agents"`  // of its datasources
	// Obstacles are the reasons why the leader would refuse an automatic failover now. Vetoes are the hooks
	// that could refuse one.
	Obstacles []string `json:"obstacles,omitempty"`
	Vetoes    []string `json:"vetoes,omitempty"`

	Reads []ReadReport `json:"reads,omitempty"` // of the proxies that split the group's reads

	Verification *Verification `json:"verification,omitempty"` // without the values of keys
}

// Refused is the last refused switch or rolled-back automatic failover. The leader keeps it in memory only.
type Refused struct {
	Time   time.Time `json:"time"`
	By     string    `json:"by"`
	Reason string    `json:"reason"` // why it was asked for
	Code   Code      `json:"code"`
	Error  string    `json:"error"` // why it was refused
	// Failovers counts the automatic failovers refused since the primary failed.
	Failovers int `json:"failovers,omitempty"`
}
