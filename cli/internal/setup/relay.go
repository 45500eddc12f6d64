package setup

import (
	"context"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/cli/internal/link"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/durable"
)

// relayPort names the port of services and tunnels, and the step that opens it.
const relayPort = "relay"

var (
	relaySetting    = regexp.MustCompile(`(?m)^frame-listen *:`)
	sectionsSetting = regexp.MustCompile(`(?m)^frame-sections-from *:`)
)

// takeRelayPort lets a repeated command choose a port that is not open yet. It returns the ports that must equal the record's.
func (r *record) takeRelayPort(given map[string]int) map[string]int {
	if len(given) != 1 || given[relayPort] == 0 || r.reached(relayPort) && given[relayPort] != r.Ports[relayPort] {
		return given
	}
	ports := map[string]int{}
	maps.Copy(ports, r.Ports)
	maps.Copy(ports, given)
	r.Ports = ports
	return nil
}

// relaySteps make the host's proxy a node, also long after its installation.
func (h *host) relaySteps(ctx context.Context) ([]step, error) {
	if !h.Relay || h.did(relayPort) {
		return nil, nil
	}
	if !h.has(api.RoleProxy) {
		return nil, refuse("--relay needs a proxy on this host: give it on a host with that role")
	}
	settings, err := os.ReadFile(settingsFile(api.RoleProxy))
	if err != nil && !os.IsNotExist(err) {
		return nil, err
	}
	where := "the address in " + settingsFile(api.RoleProxy)
	if !relaySetting.Match(settings) {
		where = h.listen(relayPort)
		port, err := link.Network{}.Listen(ctx, h.bind(relayPort), 1, hclog.NewNullLogger())
		if err != nil {
			return nil, refuse("the relay port needs %s: %w: stop the program that `ss -ltnp` shows there, or give --port relay=NUMBER", where, err)
		}
		defer port.Close()
	}
	text := "Restart the proxy with a port for services and tunnels at " + where + ". Its clients must connect again."
	return []step{{relayPort, text, h.openRelay}}, nil
}

func (h *host) openRelay(ctx context.Context) error {
	if err := h.allowNode(ctx); err != nil {
		return err
	}
	if err := h.writeRelay(); err != nil {
		return err
	}
	// A reload cannot keep the sessions, because a new identity revokes that of the old process.
	if err := systemctl(ctx, "restart", program(api.RoleProxy)); err != nil {
		return err
	}
	return h.fleet.until(ctx, patience, func(v view) error {
		if !v.node(h.Name).Online() {
			return notUp(api.RoleProxy, "is not online as a node")
		}
		return nil
	})
}

// allowNode gives the proxy a token for a node's identity, unless it has one.
func (h *host) allowNode(ctx context.Context) error {
	var roster api.TrustStatusAnswer
	if err := h.fleet.read(ctx, api.TrustStatus, struct{}{}, &roster); err != nil {
		return err
	}
	if slices.ContainsFunc(roster.Identities, func(id api.Enrolment) bool { return id.Name == h.Name && id.Node && id.Revoked.IsZero() }) {
		return nil
	}
	var answer api.TokenAnswer
	request := api.TokenRequest{Role: api.RoleProxy, Name: h.Name, Cluster: h.Cluster, Node: true, Replace: true}
	if err := h.fleet.write(ctx, api.TrustToken, request, &answer); err != nil {
		return err
	}
	return writeJoinFile(api.RoleProxy, []byte(answer.Token+"\n"))
}

// writeRelay appends to the proxy's settings, because the operator may have edited them.
func (r *record) writeRelay() error {
	settings, err := os.ReadFile(settingsFile(api.RoleProxy))
	if err != nil || relaySetting.Match(settings) {
		return err
	}
	return durable.Write(settingsFile(api.RoleProxy), r.withRelay(settings), 0o644)
}

// withRelay keeps the key-value entries from the host's users, who would need no certificate at this port.
func (r *record) withRelay(settings []byte) []byte {
	settings = fmt.Appendf(settings, "\nframe-listen: %q\nframe-advertise: %q\n", r.bind(relayPort), r.listen(relayPort))
	if sectionsSetting.Match(settings) {
		return settings
	}
	return append(settings, "frame-sections-from: none\n"...)
}

func (v view) node(name string) *api.Node {
	return find(v.Nodes, func(n *api.Node) bool { return n.NodeID == name })
}

// forgetNode removes the node of a proxy that has ended, which would otherwise count as lost for good.
func (f *fleet) forgetNode(ctx context.Context, name string) error {
	return f.until(ctx, patience, func(v view) error {
		if v.node(name) == nil {
			return nil
		}
		return f.write(ctx, api.TunnelNodeRemove, api.NodeRequest{NodeID: name}, nil)
	})
}
