package api

import "time"

// Requests from an operator to a keeper. Send the writes in a session.
const (
	// MonitorPut (MonitorPutRequest, MonitorPutAnswer) adds or replaces objects, all or none.
	MonitorPut = "MonitorPut"
	// MonitorRemove (MonitorRemoveRequest, Written) removes one object.
	MonitorRemove = "MonitorRemove"
	// MonitorList (MonitorListRequest, MonitorListAnswer) lists the objects of one kind.
	MonitorList = "MonitorList"
)

// Requests from a keeper to a keeper. Package cluster/keeper/monitor defines their bodies.
const (
	MonitorReport   = "MonitorReport"   // the leader records what a proxy reported
	MonitorClaim    = "MonitorClaim"    // the leader marks a proxy's tasks as sent
	MonitorIndex    = "MonitorIndex"    // read-only: the log index of a linearizable read
	MonitorContacts = "MonitorContacts" // read-only: the proxies that one keeper has heard from
)

// Kinds of monitoring objects.
const (
	MonitorKindProxy        = "proxy"
	MonitorKindHost         = "host"
	MonitorKindItem         = "item"
	MonitorKindMacro        = "macro"
	MonitorKindRule         = "rule"
	MonitorKindRegistration = "registration"
	MonitorKindDiscovery    = "discovery" // removed with its rule
	MonitorKindTask         = "task"      // only listed, newest first
	MonitorKindUnknown      = "unknown"   // only listed
)

// MaxMonitorPut bounds the objects of one MonitorPut. The body must also fit one frame.
const MaxMonitorPut = 1000

// MonitorProxy describes a zabbix_proxy.
type MonitorProxy struct {
	Name         string   `json:"name"`
	Address      string   `json:"address,omitempty"`      // host[:10051] of a passive proxy; empty for an active proxy
	Allow        []string `json:"allow,omitempty"`        // addresses and CIDR prefixes of an active proxy; default: loopback
	Subject      string   `json:"subject,omitempty"`      // of its certificate; not empty: TLS is required
	Commands     bool     `json:"commands,omitempty"`     // permits remote commands and system.run
	ConfigEveryS int      `json:"configEveryS,omitempty"` // of a passive proxy; default 60
	DataEveryS   int      `json:"dataEveryS,omitempty"`   // of a passive proxy; default 1
}

// MonitorHost describes a monitored host. The keepers choose the ids that are 0, here and in the other objects.
type MonitorHost struct {
	ID          uint64   `json:"id,omitempty"`
	Name        string   `json:"name"`
	Proxy       string   `json:"proxy,omitempty"` // empty: its agent and senders call the keepers
	InterfaceID uint64   `json:"interfaceId,omitempty"`
	Address     string   `json:"address,omitempty"`    // host[:10050] of its Zabbix agent
	Allow       []string `json:"allow,omitempty"`      // addresses and CIDR prefixes of senders; default without a proxy: loopback
	Datasource  string   `json:"datasource,omitempty"` // the database on this host; makes availability evidence of a failure
	Disabled    bool     `json:"disabled,omitempty"`
}

// MonitorItem describes one series of values.
type MonitorItem struct {
	ID        uint64        `json:"id,omitempty"`
	Host      string        `json:"host"`
	Key       string        `json:"key"`
	Type      string        `json:"type,omitempty"`      // see MonitorItemTypes; default agent
	ValueType string        `json:"valueType,omitempty"` // see MonitorValueTypes; default float
	DelayS    int           `json:"delayS,omitempty"`    // default 60; none for a trapper
	TimeoutS  int           `json:"timeoutS,omitempty"`  // of one check, from 1 to 600; only Zabbix 7.0 applies it
	Disabled  bool          `json:"disabled,omitempty"`
	Steps     []MonitorStep `json:"steps,omitempty"`
	By        string        `json:"by,omitempty"` // in a list: who set an item that runs a command
}

// MonitorStep is a preprocessing step, which the proxy applies.
type MonitorStep struct {
	Type   string   `json:"type"` // see MonitorStepTypes
	Params []string `json:"params,omitempty"`
}

// MonitorMacro describes a user macro.
type MonitorMacro struct {
	ID     uint64 `json:"id,omitempty"`
	Host   string `json:"host,omitempty"` // empty: global
	Name   string `json:"name"`           // {$NAME}
	Value  string `json:"value,omitempty"`
	Secret string `json:"secret,omitempty"` // instead of Value: name of a file in the keepers' directory of secrets
}

// MonitorRule describes a network discovery rule.
type MonitorRule struct {
	ID     uint64         `json:"id,omitempty"`
	Name   string         `json:"name"`
	Proxy  string         `json:"proxy"`
	Range  string         `json:"range"`            // such as 10.0.0.1-20,10.0.1.0/24
	DelayS int            `json:"delayS,omitempty"` // default 3600
	Checks []MonitorCheck `json:"checks"`
}

// MonitorCheck is one check of a discovery rule.
type MonitorCheck struct {
	ID    uint64 `json:"id,omitempty"`
	Type  string `json:"type"`            // see MonitorCheckTypes
	Ports string `json:"ports,omitempty"` // such as 22,3306-3310; none for icmp
	Key   string `json:"key,omitempty"`   // of an agent check
}

// MonitorPutRequest adds objects, in the order of its fields. A replaced object keeps its id.
type MonitorPutRequest struct {
	Proxies []MonitorProxy `json:"proxies,omitempty"`
	Hosts   []MonitorHost  `json:"hosts,omitempty"`
	Items   []MonitorItem  `json:"items,omitempty"`
	Macros  []MonitorMacro `json:"macros,omitempty"`
	Rules   []MonitorRule  `json:"rules,omitempty"`
	Replace bool           `json:"replace,omitempty"` // false: an object that exists and differs is a Conflict
}

// MonitorPutAnswer counts the objects of a MonitorPut.
type MonitorPutAnswer struct {
	Index     uint64 `json:"index"`
	Added     int    `json:"added"`
	Changed   int    `json:"changed"`
	Unchanged int    `json:"unchanged"`
}

// MonitorRemoveRequest names an object. A host takes its items and macros along.
// A proxy with hosts or rules is a Conflict.
type MonitorRemoveRequest struct {
	Kind string `json:"kind"`
	Host string `json:"host,omitempty"` // of an item or a macro
	Name string `json:"name"`           // an item's key, or a registration's host
}

// MonitorListRequest lists one kind. An empty filter matches everything.
type MonitorListRequest struct {
	Kind  string `json:"kind"`
	Proxy string `json:"proxy,omitempty"`
	Host  string `json:"host,omitempty"`
	Name  string `json:"name,omitempty"` // an item's key, a discovery's rule, or a task's id
	Page
}

// MonitorListAnswer has the list of the requested kind.
type MonitorListAnswer struct {
	Proxies       []MonitorProxyView    `json:"proxies,omitempty"`
	Hosts         []MonitorHostView     `json:"hosts,omitempty"`
	Items         []MonitorItem         `json:"items,omitempty"`
	Macros        []MonitorMacro        `json:"macros,omitempty"`
	Rules         []MonitorRule         `json:"rules,omitempty"`
	Registrations []MonitorRegistration `json:"registrations,omitempty"`
	Discoveries   []MonitorDiscovery    `json:"discoveries,omitempty"`
	Tasks         []MonitorTask         `json:"tasks,omitempty"`
	Unknown       []MonitorContact      `json:"unknown,omitempty"`
	Silent        []string              `json:"silent,omitempty"` // keepers whose contacts are missing
	Next          string                `json:"next,omitempty"`
}

// MonitorContact is what a keeper remembers about a proxy's requests. A restart of the keeper clears it.
type MonitorContact struct {
	Kind     string    `json:"kind,omitempty"` // of an unknown caller: proxy or host
	Name     string    `json:"name"`
	Keeper   string    `json:"keeper"`
	Peer     string    `json:"peer,omitempty"`
	Version  string    `json:"version,omitempty"`
	Seen     time.Time `json:"seen,omitzero"`      // the last accepted request; of an unknown proxy, the last request
	Config   time.Time `json:"config,omitzero"`    // when the configuration was last sent
	BacklogS int64     `json:"backlogS,omitempty"` // as the proxy reports it
	Requests uint64    `json:"requests"`
	Error    string    `json:"error,omitempty"` // the last refusal or failed poll
	ErrorAt  time.Time `json:"errorAt,omitzero"`
}

// MonitorProxyView is a proxy with its newest contact with any keeper.
type MonitorProxyView struct {
	MonitorProxy
	Hosts   int            `json:"hosts"`
	Contact MonitorContact `json:"contact,omitzero"`
}

// MonitorHostView is a host with the availability that its proxy last reported.
type MonitorHostView struct {
	MonitorHost
	Own          bool      `json:"own,omitempty"` // fed with zero's own figures
	Items        int       `json:"items"`
	Availability string    `json:"availability"` // unknown, available or unavailable
	Error        string    `json:"error,omitempty"`
	Since        time.Time `json:"since,omitzero"`
}

// MonitorRegistration is an agent that asked for its checks.
type MonitorRegistration struct {
	Host     string    `json:"host"`
	Proxy    string    `json:"proxy,omitempty"`
	IP       string    `json:"ip"`
	DNS      string    `json:"dns,omitempty"`
	Port     int       `json:"port"`
	Metadata string    `json:"metadata,omitempty"`
	Since    time.Time `json:"since"`
	Known    bool      `json:"known"` // a host has this name
}

// MonitorDiscovery is an address or a service that a rule has found.
type MonitorDiscovery struct {
	Rule  string    `json:"rule"`
	Proxy string    `json:"proxy"`
	Check string    `json:"check,omitempty"` // its type; empty: the whole host
	IP    string    `json:"ip"`
	DNS   string    `json:"dns,omitempty"`
	Port  int       `json:"port,omitempty"`
	Value string    `json:"value,omitempty"`
	Up    bool      `json:"up"`
	Since time.Time `json:"since"`
}
