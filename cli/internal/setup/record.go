package setup

import (
	"cmp"
	"fmt"
	"net"
	"slices"
	"strconv"

	"github.com/zerokeeper/zero/cli/internal/dbserver"
	"github.com/zerokeeper/zero/cli/internal/localnet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/durable"
)

// The places of the package.
const (
	settingsDir  = "/etc/zero"
	dataRoot     = "/var/lib/zero"
	recordDir    = dataRoot + "/setup"
	recordFile   = recordDir + "/host.json"
	identityFile = settingsDir + "/operator.pem"

	agentPasswordFile       = settingsDir + "/agent.password"
	replicationPasswordFile = settingsDir + "/replication.password"
)

// firstCluster is the config_name of a new fleet.
const firstCluster = "main"

var (
	allRoles     = []string{api.RoleKeeper, api.RoleProxy, api.RoleAgent}
	defaultPorts = map[string]int{"keeper": 7001, "keeper-http": 7101, "proxy": 6033, "proxy-http": 7201, "agent": 7302, "agent-http": 7301, relayPort: 4885}
)

func program(role string) string      { return "zero" + role }
func settingsFile(role string) string { return settingsDir + "/" + program(role) + ".yaml" }
func joinFile(role string) string     { return settingsDir + "/" + program(role) + ".join" }
func dataDir(role string) string      { return dataRoot + "/" + role }

// operatorOf names the identity with which zeroctl works on a host.
func operatorOf(host string) string { return "root@" + host }

// Options are the operator's choices for a host. An empty field is found or has a default.
type Options struct {
	Name           string         `json:"name"`
	IP             string         `json:"ip"` // or a DNS name
	Roles          []string       `json:"roles"`
	Group          string         `json:"group,omitempty"`
	Zone           string         `json:"zone,omitempty"`
	Ports          map[string]int `json:"ports,omitempty"`
	Socket         string         `json:"socket,omitempty"`
	AdminUser      string         `json:"adminUser,omitempty"`
	AdminPassword  string         `json:"adminPassword,omitempty"` // a reference
	RestartPrimary bool           `json:"restartPrimary,omitempty"`
	Relay          bool           `json:"relay,omitempty"`
	Restored       bool           `json:"restored,omitempty"` // the server has a frozen group's restored data
	WriteAlone     *bool          `json:"-"`                  // nil: the group keeps its value
	ClientAddress  *bool          `json:"-"`                  // the same
	Console        *int           `json:"-"`                  // its port; 0: none; nil: it stays as it is
	ServiceAddress string         `json:"-"`                  // an IP address, or none; empty: it stays as it is

	AcceptUncompared bool `json:"-"` // Arm goes on although some tables cannot be compared

	// Only for the first host.
	Hosts    int    `json:"hosts,omitempty"`    // that the printed line admits
	Snapshot string `json:"snapshot,omitempty"` // of a lost site's keepers
	CAFile   string `json:"caFile,omitempty"`   // that site's zerokeeper.join
}

// origin is how a server enters its group.
type origin string

const (
	newPrimary      origin = "new primary"
	adoptedPrimary  origin = "adopted primary"
	restoredPrimary origin = "restored primary"
	clonedReplica   origin = "clone"
	adoptedReplica  origin = "adopted replica"
)

func (o origin) isReplica() bool { return o == clonedReplica || o == adoptedReplica }

// record is what was decided for this host, and how far that has been carried out.
type record struct {
	Options
	First   bool     `json:"first,omitempty"`
	Cluster string   `json:"cluster"`
	Keepers []string `json:"keepers"`

	Server *dbserver.Server `json:"server,omitempty"` // nil without an agent
	Origin origin           `json:"origin,omitempty"`
	Unit   string           `json:"unit,omitempty"` // the server's service

	ConsolePort int `json:"consolePort,omitempty"` // 0: the host runs no console

	Invitation api.TokenAnswer `json:"invitation,omitzero"`
	Leaving    *departure      `json:"leaving,omitempty"`
	Begun      string          `json:"begun,omitempty"` // the last step that was begun
	Done       []string        `json:"done"`

	Networks localnet.Networks `json:"networks,omitempty"` // the daemons' local-networks
	Moving   *moving           `json:"moving,omitempty"`
	Moves    int               `json:"moves,omitempty"`
	guessed  bool              // the operator gave no address
	asked    string            // --address of a repeated command

	Local *local `json:"local,omitempty"` // nil unless the host has only a local proxy
}

// readRecord returns nil on a host that was not set up.
func readRecord() (*record, error) {
	r := new(record)
	if found, err := durable.ReadJSON(recordFile, r); err != nil || !found {
		return nil, err
	}
	return r, nil
}

func (r *record) store() error { return durable.WriteJSON(recordFile, r) }

func (r *record) has(role string) bool     { return slices.Contains(r.Roles, role) }
func (r *record) did(step string) bool     { return slices.Contains(r.Done, step) }
func (r *record) reached(step string) bool { return r.did(step) || r.Begun == step }

// listen returns the address at which others reach one of defaultPorts.
func (r *record) listen(port string) string {
	host := r.IP
	if port == "agent-http" { // the server's unit asks there, also before the network is up; bind opens it to the networks too
		host = "127.0.0.1"
	}
	return net.JoinHostPort(host, strconv.Itoa(r.port(port)))
}

func (r *record) port(name string) int { return cmp.Or(r.Ports[name], defaultPorts[name]) }

// resume takes the options of a repeated command. It refuses those that the steps so far contradict.
func (r *record) resume(o Options) error {
	if r.Leaving != nil {
		return refuse("this host has begun to leave its fleet: finish that with `zeroctl leave`")
	}
	o.Ports = r.takeRelayPort(o.Ports)
	fixed := [][3]string{{"--name", r.Name, o.Name}, {"--group", r.Group, o.Group}, {"--zone", r.Zone, o.Zone}}
	if !r.did(stepLast) { // later it moves the host
		fixed = append(fixed, [3]string{"--address", r.IP, o.IP})
	}
	if o.Roles != nil {
		fixed = append(fixed, [3]string{"--roles", fmt.Sprint(r.Roles), fmt.Sprint(o.Roles)})
	}
	if len(o.Ports) > 0 {
		fixed = append(fixed, [3]string{"--port", fmt.Sprint(r.Ports), fmt.Sprint(o.Ports)})
	}
	for _, f := range fixed {
		if flag, was, given := f[0], f[1], f[2]; given != "" && given != was {
			return refuse("this host was set up with %s %q, not %q: repeat the command as it was, or run `zeroctl leave` first", flag, was, given)
		}
	}
	r.takeLogin(o)
	r.WriteAlone, r.Console, r.ServiceAddress = o.WriteAlone, o.Console, o.ServiceAddress
	r.ClientAddress, r.Relay = o.ClientAddress, r.Relay || o.Relay
	if o.Snapshot != "" && r.Snapshot == "" {
		return refuse("--snapshot needs a host that is in no fleet: run `zeroctl leave` first")
	}
	if o.RestartPrimary && !r.RestartPrimary && r.Origin == adoptedPrimary {
		return refuse("the server was adopted without --restart-primary: after `zeroctl setup --arm`, `zeroctl group restart %s` needs no downtime", r.Group)
	}
	r.Snapshot = cmp.Or(o.Snapshot, r.Snapshot)
	return nil
}

// takeLogin accepts another administrator, because a clone or a DBA may have changed the password.
func (r *record) takeLogin(o Options) {
	r.AdminUser, r.AdminPassword = cmp.Or(o.AdminUser, r.AdminUser), cmp.Or(o.AdminPassword, r.AdminPassword)
}
