package fsm

import "strings"

// MonitorProxy is a zabbix_proxy that reports to the keepers.
type MonitorProxy struct {
	Name         string
	Address      string   // host:port of a passive proxy; empty for an active proxy
	Allow        []string // CIDR prefixes from which an active proxy may call
	Subject      string   // of the proxy's certificate; not empty: TLS is required
	Commands     bool     // the proxy may be sent commands
	ConfigEveryS int      // of a passive proxy
	DataEveryS   int      // of a passive proxy
}

// MonitorHost is a monitored host with its agent interface.
type MonitorHost struct {
	ID           uint64
	Name         string
	Proxy        string // empty: the host's agent and senders call the keepers
	InterfaceID  uint64
	Address      string   // host:port of the Zabbix agent; empty: the host has no interface
	Allow        []string // CIDR prefixes from which agents and senders may call
	Datasource   string   // the database on this host, for failure detection
	Disabled     bool
	Own          bool // the leader feeds the host with zero's own figures
	Availability Availability
}

// Availability is what a proxy last reported about an interface.
type Availability struct {
	State int
	Error string
	Since int64 // when State was recorded
}

// States of an interface, as Zabbix numbers them.
const (
	AvailabilityUnknown = 0
	Available           = 1
	Unavailable         = 2
)

// MonitorItem is one series of values.
type MonitorItem struct {
	ID        uint64
	Host      string
	Key       string
	Type      int
	ValueType int
	DelayS    int // 0 for a trapper
	Disabled  bool
	Steps     []MonitorStep // at most 16
	By        string        // who set an item that runs a command
	TimeoutS  int           `level:"14"` // of one check; 0: the default of the program that checks
}

// Types of items, as Zabbix numbers them.
const (
	ItemAgent    = 0
	ItemTrapper  = 2
	ItemSimple   = 3
	ItemInternal = 5
	ItemActive   = 7
)

// Types of values, as Zabbix numbers them.
const (
	ValueFloat    = 0
	ValueChar     = 1
	ValueLog      = 2
	ValueUnsigned = 3
	ValueText     = 4
)

// MonitorStep is a preprocessing step, which the proxy applies.
type MonitorStep struct {
	Type   int    // Zabbix's number
	Params string // one parameter on each line
}

// RunsCommand reports whether an item key makes an agent run a command.
func RunsCommand(itemKey string) bool {
	name, _, _ := strings.Cut(itemKey, "[")
	return name == "system.run"
}

// MonitorMacro is a user macro.
type MonitorMacro struct {
	ID     uint64
	Host   string // empty: the macro is global
	Name   string // {$NAME}
	Value  string
	Secret string // name of the file that holds the value
}

// MonitorRule is a network discovery rule.
type MonitorRule struct {
	ID     uint64
	Name   string
	Proxy  string
	Range  string
	DelayS int
	Checks []MonitorCheck
}

// MonitorCheck is one check of a discovery rule.
type MonitorCheck struct {
	ID    uint64
	Type  int // Zabbix's number
	Ports string
	Key   string // of an agent check
}

// Discovery is an address or a service that a discovery rule has found.
type Discovery struct {
	Rule  uint64
	Check uint64 // 0: the whole host
	IP    string
	Port  int
	DNS   string
	Value string // at the last change
	Up    bool
	Since int64 // when the last change was recorded
}

// Registration is an agent that asked for its checks and is not necessarily a host.
type Registration struct {
	Proxy    string // empty: the agent called a keeper
	Host     string
	IP       string
	DNS      string
	Port     int
	Metadata string
	Since    int64 // when the last change was recorded
}

// MonitorTask is an immediate check or a remote command for a proxy.
type MonitorTask struct {
	ID      uint64
	Proxy   string
	Host    string
	HostID  uint64
	Key     string // of the item to check; empty for a command
	ItemID  uint64 // 0 for a command
	Command RemoteCommand
	TTLS    int
	By      string // the user who asked
	From    string // that user's peer address
	Created int64
	State   string
	Output  string
	Updated int64
}

// RemoteCommand is the command of a task. Its numbers are Zabbix's.
type RemoteCommand struct {
	Text      string
	Type      int
	ExecuteOn int
	Port      int
	AuthType  int
	Username  string
	// These are names of files in the keepers' directory of secrets.
	PasswordSecret   string
	PublicKeySecret  string
	PrivateKeySecret string
}

// States of a monitoring task.
const (
	MonitorTaskPending = "pending"
	MonitorTaskSent    = "sent" // final for a check, which has no result
	MonitorTaskDone    = "done"
	MonitorTaskFailed  = "failed"
	MonitorTaskExpired = "expired" // never sent
	MonitorTaskUnknown = "unknown" // sent, but no result came in time
)

// MonitorReport is the part of a proxy's data that the state machine stores.
type MonitorReport struct {
	Proxy         string // empty: registrations of agents that called a keeper
	Interfaces    []InterfaceReport
	Registrations []Registration // without Proxy and Since
	Discoveries   []Discovery    // without Since
	Results       []MonitorResult
}

// InterfaceReport is the availability of one interface.
type InterfaceReport struct {
	ID    uint64
	State int
	Error string
}

// MonitorResult is the result of a remote command.
type MonitorResult struct {
	Task   uint64
	Failed bool
	Output string
}
