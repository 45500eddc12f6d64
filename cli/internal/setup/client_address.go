package setup

import (
	"context"
	"net"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/cli/internal/confedit"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/conf"
	"github.com/zerokeeper/zero/transport/resolve"
	"github.com/zerokeeper/zero/transport/tuning"
)

// Both steps can be due again after they were done.
const (
	stepClientAddress = "client address"
	stepListProxies   = "proxy_protocol_networks"
)

const addressRisk = "With client_address, the servers believe the database hosts about each client's address. " +
	"Any program on one of those hosts can then log in as if it came from anywhere, though only with the account's password."

// offerClientAddress follows a survey that has found accounts for single hosts. --yes is no consent to it.
func (h *host) offerClientAddress(ctx context.Context) error {
	if !h.result.ForHosts || h.ClientAddress != nil || h.Server.Found.Flavor() != mysql.MariaDB {
		return nil
	}
	if h.Ask == nil || h.DryRun {
		h.result.note("`zeroctl setup --client-address` lets the accounts for single hosts log in through the proxies as they are. %s", addressRisk)
		return nil
	}
	h.Say("Some accounts log in through the proxies only with client_address. %s", addressRisk)
	agreed, err := h.Ask(ctx, "Turn client_address on?")
	if agreed {
		h.ClientAddress = &agreed
	}
	return err
}

// awaitsAgent reports whether the server is an adopted primary, which has no agent until the end.
func (h *host) awaitsAgent() bool { return h.Origin == adoptedPrimary && !h.did(api.RoleAgent) }

// clientAddressSteps carries out --client-address. The agents keep proxy_protocol_networks, so this does that only in their place.
func (h *host) clientAddressSteps(ctx context.Context) (steps []step, _ error) {
	switch {
	case h.ClientAddress == nil && !(h.awaitsAgent() && h.did(stepLast)):
		return nil, nil
	case !h.has(api.RoleAgent):
		return nil, refuse("--client-address is a setting of this host's group: give it on a database host")
	case h.Server.Found.Flavor() != mysql.MariaDB && h.ClientAddress != nil:
		return nil, refuse("--client-address needs MariaDB: on MySQL, give the application's host a proxy of its own, with `zeroctl invite --application NAME`")
	}
	var now conf.HostGroup
	if h.did(stepLast) {
		var err error
		if now, err = h.fleet.configured(ctx, h.Cluster, h.Group); err != nil {
			return nil, err
		}
	}
	if h.ClientAddress != nil && *h.ClientAddress != now.ClientAddress {
		steps = append(steps, h.clientAddressStep(*h.ClientAddress))
	}
	if !h.awaitsAgent() || len(steps) == 0 && !now.ClientAddressAuto {
		return steps, nil
	}
	if len(steps) == 0 {
		if listed, err := h.listsProxies(ctx); listed || err != nil {
			return nil, err
		}
	}
	return append(steps, step{stepListProxies, "Give this server's proxy_protocol_networks the group's present value, because it has no agent yet.", h.listProxies}), nil
}

func (h *host) clientAddressStep(on bool) step {
	value, text := "false", "Turn client_address off, so that the servers see the proxies' addresses."
	if on {
		value, text = "auto", "Let the proxies on database hosts tell the servers each client's address, and list exactly those hosts in proxy_protocol_networks."
		h.result.note(addressRisk)
	}
	return step{stepClientAddress, text, func(ctx context.Context) error {
		return h.fleet.edit(ctx, h.Cluster, "", "setup --client-address", confedit.SetGroup(h.Group, "client_address", value))
	}}
}

// proxyHosts returns the group's value of proxy_protocol_networks.
func (h *host) proxyHosts(ctx context.Context) (string, error) {
	g, err := h.fleet.configured(ctx, h.Cluster, h.Group)
	if err != nil || !g.ClientAddressAuto {
		return "", err
	}
	var hosts []string
	for _, address := range g.Addresses() {
		host, _, _ := net.SplitHostPort(address) // the keepers have checked it
		hosts = append(hosts, host)
	}
	ctx, cancel := context.WithTimeout(ctx, reachTimeout)
	defer cancel()
	return resolve.List(ctx, hosts)
}

func (h *host) listsProxies(ctx context.Context) (bool, error) {
	hosts, err := h.proxyHosts(ctx)
	if err != nil {
		return false, err
	}
	admin, _, err := h.running(ctx)
	if err != nil {
		return false, err
	}
	variables, err := admin.AllVariables(ctx)
	return variables[tuning.ProxyHosts] == hosts, err
}

func (h *host) listProxies(ctx context.Context) error {
	hosts, err := h.proxyHosts(ctx)
	if err != nil {
		return err
	}
	admin, _, err := h.running(ctx)
	if err != nil {
		return err
	}
	return h.Server.ListProxies(ctx, admin, hosts)
}

// tellOfClientAddress follows a join during an adoption.
func (h *host) tellOfClientAddress(ctx context.Context, g api.Group) error {
	if !awaitsArming(g) || !h.Origin.isReplica() {
		return nil
	}
	configured, err := h.fleet.configured(ctx, h.Cluster, h.Group)
	if configured.ClientAddressAuto {
		h.result.next("Accounts for single hosts pass this host's proxy once you have run `zeroctl setup --yes` or `zeroctl setup --arm` on the host of %s.", g.Primary)
	}
	return err
}
