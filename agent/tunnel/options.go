package tunnel

import (
	"fmt"
	"net"
	"strings"

	"github.com/hashicorp/go-hclog"
	"golang.org/x/net/http/httpproxy"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/auth"
	"github.com/zerokeeper/zero/transport/trust"
)

// Options configures a Client.
type Options struct {
	Dir          string   // holds client.json; one process uses it at a time
	Name         string   // a label for operators, sent at registration
	Version      string   // of the program, for operators
	Nodes        []string // host:port; optional once the client is registered
	Fingerprints []string // of trusted nodes or CAs; without any, a new client trusts the first node that it reaches
	EnrolKey     string   // the nodes' key, or a join token, which also pins its CA
	Allow        []string // targets, as HOST:PORTS; HOST is an address, a network or a name, and PORTS is N, LOW-HIGH or *
	AllowListen  []string // addresses or networks to listen on, besides loopback
	Logger       hclog.Logger
	OnEvent      func(Event) // optional; called for one event at a time, and must not block

	route route // from HTTPS_PROXY and NO_PROXY
}

// Event is a change of a client's state.
type Event struct {
	Kind         string `json:"event"`
	ClientID     string `json:"clientId"`
	TunnelID     string `json:"tunnelId"`
	NodeID       string `json:"nodeId,omitempty"`
	ConnectionID string `json:"connectionId,omitempty"`
	Epoch        uint64 `json:"epoch,omitempty"`
	Transfer     string `json:"transfer,omitempty"`
	Address      string `json:"address,omitempty"` // of the node, or of the listening port
	Reason       string `json:"reason,omitempty"`  // for going offline, or for a move
}

// The kinds of an Event.
const (
	Registered = "registered"
	Online     = "online" // also after a move to another node
	Standby    = "standby"
	Offline    = "offline"
	Listening  = "listening"
	Closed     = "closed"
)

// String describes the event in one line.
func (e Event) String() string {
	switch e.Kind {
	case Registered:
		return fmt.Sprintf("registered as client %s with tunnel id %s", e.ClientID, e.TunnelID)
	case Online, Standby:
		if e.Reason != "" {
			return fmt.Sprintf("online at node %s (%s), because %s", e.NodeID, e.Address, e.Reason)
		}
		return fmt.Sprintf("%s at node %s (%s)", e.Kind, e.NodeID, e.Address)
	case Offline:
		return fmt.Sprintf("offline from node %s: %s", e.NodeID, e.Reason)
	case Listening:
		return fmt.Sprintf("listening on %s for port forward %s", e.Address, e.Transfer)
	}
	return fmt.Sprintf("closed %s of port forward %s", e.Address, e.Transfer)
}

// normalize checks the nodes and their fingerprints, and fills in defaults.
func (o *Options) normalize() (err error) {
	for _, address := range o.Nodes {
		host, port, _ := net.SplitHostPort(address)
		if host == "" || parsePort(port) == 0 {
			return fmt.Errorf("the node %q is no address: want host:port", address)
		}
	}
	pins := make([]string, len(o.Fingerprints))
	for i, text := range o.Fingerprints {
		if pins[i], err = auth.ParseFingerprint(text); err != nil {
			return err
		}
	}
	if strings.Contains(o.EnrolKey, "zero-join-") {
		join, err := trust.ParseJoin([]byte(o.EnrolKey))
		if err != nil {
			return err
		}
		if join.Role() != api.RoleTunnel { // another role's secret must not travel to a node
			return api.Errorf(api.BadJoinToken, "the join token is for the role %s: make one with `zeroctl trust token tunnel NAME`", join.Role())
		}
		o.EnrolKey, pins = join.Token(), append(pins, join.Hash())
	}
	o.Fingerprints, o.route = pins, newRoute(httpproxy.FromEnvironment())
	if o.Logger == nil {
		o.Logger = hclog.NewNullLogger()
	}
	if o.OnEvent == nil {
		o.OnEvent = func(Event) {}
	}
	return nil
}
