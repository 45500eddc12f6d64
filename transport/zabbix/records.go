package zabbix

// The values of Availability.Available.
const (
	AvailabilityUnknown = 0
	Available           = 1
	Unavailable         = 2
)

// Availability says whether a proxy reaches a host's interface.
type Availability struct {
	InterfaceID uint64 `json:"interfaceid"`
	Available   int    `json:"available"`
	Error       string `json:"error"`
}

func (a *Availability) decode(n node) bool {
	a.Available = -1
	return n.storeAll(fields{"interfaceid": &a.InterfaceID, "available": &a.Available, "error": &a.Error}) &&
		a.InterfaceID != 0 && a.Available >= AvailabilityUnknown && a.Available <= Unavailable
}

// Discovery is the result of a network discovery rule for one address.
type Discovery struct {
	Clock  int64  `json:"clock"`
	Rule   uint64 `json:"drule"`
	Check  uint64 `json:"dcheck"` // zero stands for the whole host
	IP     string `json:"ip"`
	DNS    string `json:"dns,omitempty"`
	Port   int    `json:"port,omitempty"`
	Value  string `json:"value,omitempty"`
	Status int    `json:"status,omitempty"` // 0 is up, and 1 is down
}

// scanEnded is the status of the record with which a 7.0 proxy ends each scan. Parse drops that record.
const scanEnded = 4

func (d *Discovery) decode(n node) bool {
	return n.storeAll(fields{
		"clock": &d.Clock, "drule": &d.Rule, "dcheck": &d.Check, "ip": &d.IP, "dns": &d.DNS,
		"port": &d.Port, "value": &d.Value, "status": &d.Status,
	}) && d.Rule != 0 && (d.IP != "" || d.Status == scanEnded) && validPort(d.Port)
}

// Registration announces an active agent that asked a proxy for checks.
type Registration struct {
	Clock        int64  `json:"clock"`
	Host         string `json:"host"`
	IP           string `json:"ip,omitempty"`
	DNS          string `json:"dns,omitempty"`
	Port         int    `json:"port,string,omitempty"`
	HostMetadata string `json:"host_metadata,omitempty"`
	Flags        int    `json:"flags,omitempty"`        // how to connect: 0 by default, 1 by IP, 2 by DNS
	TLSAccepted  int    `json:"tls_accepted,omitempty"` // 1 is unencrypted
}

func (r *Registration) decode(n node) bool {
	return n.storeAll(fields{
		"clock": &r.Clock, "host": &r.Host, "ip": &r.IP, "dns": &r.DNS, "port": &r.Port,
		"host_metadata": &r.HostMetadata, "flags": &r.Flags, "tls_accepted": &r.TLSAccepted,
	}) && r.Host != "" && validPort(r.Port)
}

func validPort(port int) bool { return port >= 0 && port <= 65535 }

// Check is one item in the answer to ActiveChecks.
type Check struct {
	Key         string `json:"key"`
	KeyOrig     string `json:"key_orig,omitempty"` // the key before macro expansion, under which the agent reports
	ItemID      uint64 `json:"itemid,omitempty"`
	Delay       any    `json:"delay"` // seconds as a number; agent 2 needs a string
	LastLogSize uint64 `json:"lastlogsize"`
	MTime       int64  `json:"mtime"`
	Timeout     string `json:"timeout,omitempty"` // for an agent from 7.0 on; empty leaves its own
}
