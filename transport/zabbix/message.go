package zabbix

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
)

// The values of Message.Request.
const (
	ProxyHeartbeat = "proxy heartbeat"
	ProxyConfig    = "proxy config"
	ProxyData      = "proxy data"
	ProxyTasks     = "proxy tasks"
	ActiveChecks   = "active checks"
	AgentHeartbeat = "active check heartbeat" // gets no answer
	AgentData      = "agent data"
	SenderData     = "sender data"
)

// The values of Message.Response and Message.Upload.
const (
	Success        = "success"
	Failed         = "failed"
	UploadEnabled  = "enabled"
	UploadDisabled = "disabled"
)

// MaxRecords limits the records of one message, because a decoded record is larger than its shortest text.
// A real proxy sends about 10,000 records of each kind at most.
const MaxRecords = 100_000

// ErrMessage means that a frame's body is not a message. A real server then closes the connection without an answer.
var ErrMessage = errors.New("zabbix: bad message")

// Message is any request or answer, except the answer to an active 6.0 proxy's ProxyConfig, which is a Config.
// The fields are in the order in which Zabbix 6.0 writes them.
type Message struct {
	Request  string `json:"request,omitempty"`
	Upload   string `json:"upload,omitempty"`
	Response string `json:"response,omitempty"`
	Info     string `json:"info,omitempty"`
	Host     string `json:"host,omitempty"` // the name of the proxy, or of the agent's host
	Session  string `json:"session,omitempty"`

	// An agent describes itself in ActiveChecks.
	HostMetadata string `json:"host_metadata,omitempty"`
	Interface    string `json:"interface,omitempty"`
	IP           string `json:"ip,omitempty"`
	Port         int    `json:"port,omitempty"`

	// Data holds a Config for a passive proxy, a list of Check for an agent, or the values of an agent or a sender.
	// After Parse, Data is a part of the body.
	Data json.RawMessage `json:"data,omitempty"`

	// From 7.0 on, a proxy names the revision of its configuration. The server's answer is empty if that revision is current.
	// Otherwise it has the new revision, and a Config in Data.
	FullSync       int     `json:"full_sync,omitempty"` // 1 if Data is the whole configuration
	ConfigRevision *uint64 `json:"config_revision,omitempty"`

	Availability  []Availability `json:"interface availability,omitempty"`
	History       []Value        `json:"history data,omitempty"`
	Discovery     []Discovery    `json:"discovery data,omitempty"`
	Registrations []Registration `json:"auto registration,omitempty"`
	Tasks         []Task         `json:"tasks,omitempty"`

	More       int    `json:"more,omitempty"` // 1 if another batch is waiting
	Version    string `json:"version,omitempty"`
	Clock      int64  `json:"clock,omitempty"`
	NS         int32  `json:"ns,omitempty"`
	ProxyDelay int64  `json:"proxy_delay,omitempty"` // the proxy's backlog in seconds

	Values []Value `json:"-"` // Parse decodes them from the Data of AgentData and SenderData
	Bad    Bad     `json:"-"`

	BareTables bool `json:"-"` // the body is a Config, as a 6.0 server sends it
	removes    bool // the body lists removed hosts or macros
}

// Changes reports whether a 7.0 server's answer to ProxyConfig changes any table.
func (m *Message) Changes() bool {
	if m.Data != nil {
		for range node(m.Data).members {
			return true
		}
	}
	return m.removes
}

// Bad counts the records that Parse skipped because they were unreadable or incomplete.
type Bad struct{ Availability, History, Discovery, Registrations, Tasks, Values int }

// Total returns the sum of the counts.
func (b Bad) Total() int {
	return b.Availability + b.History + b.Discovery + b.Registrations + b.Tasks + b.Values
}

// Parse decodes a message. It skips and counts bad records, ignores unknown members, and joins lists that have the same name.
// It returns ErrMessage if the body is not a JSON object, or has more than MaxRecords records.
func Parse(body []byte) (*Message, error) {
	root, err := parseObject(body)
	if err != nil {
		return nil, err
	}
	m, room := new(Message), MaxRecords
	scalars := fields{
		"request": &m.Request, "upload": &m.Upload, "response": &m.Response, "info": &m.Info, "host": &m.Host, "session": &m.Session,
		"host_metadata": &m.HostMetadata, "interface": &m.Interface, "ip": &m.IP, "port": &m.Port,
		"more": &m.More, "version": &m.Version, "clock": &m.Clock, "ns": &m.NS, "proxy_delay": &m.ProxyDelay, "full_sync": &m.FullSync,
	}
	for name, v := range root.members {
		switch string(name) {
		case "interface availability":
			m.Bad.Availability += records(v, &m.Availability, &room, (*Availability).decode)
		case "history data":
			m.Bad.History += records(v, &m.History, &room, (*Value).decodeByID)
		case "discovery data":
			m.Bad.Discovery += records(v, &m.Discovery, &room, (*Discovery).decode)
			m.Discovery = slices.DeleteFunc(m.Discovery, func(d Discovery) bool { return d.Status == scanEnded })
		case "auto registration":
			m.Bad.Registrations += records(v, &m.Registrations, &room, (*Registration).decode)
		case "tasks":
			m.Bad.Tasks += records(v, &m.Tasks, &room, (*Task).decode)
		case "data":
			m.Data = json.RawMessage(v)
		case "config_revision":
			if revision := new(uint64); v.store(revision) {
				m.ConfigRevision = revision
			}
		case "del_hostids", "del_macro_hostids":
			for range v.elements {
				m.removes = true
			}
		case "hosts":
			m.BareTables = true
		default:
			v.store(scalars[string(name)]) // an unreadable member counts as absent
		}
	}
	if m.Data != nil && (m.Request == AgentData || m.Request == SenderData) {
		m.Bad.Values = records(node(m.Data), &m.Values, &room, (*Value).decodeByIDOrKey)
	}
	if room < 0 {
		return nil, fmt.Errorf("%w: more than %d records; send smaller batches", ErrMessage, MaxRecords)
	}
	return m, nil
}

// records appends the good records of a list, and returns the number of bad records. It stops when room is below zero.
func records[T any](list node, to *[]T, room *int, decode func(*T, node) bool) (bad int) {
	if list[0] != '[' && !list.null() {
		return 1
	}
	var record, empty T
	for n := range list.elements {
		if *room--; *room < 0 {
			break
		}
		if record = empty; decode(&record, n) {
			*to = append(*to, record)
		} else {
			bad++
		}
	}
	return bad
}
