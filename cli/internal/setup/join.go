package setup

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/zerokeeper/zero/cli/internal/dbserver"
	"github.com/zerokeeper/zero/cli/internal/link"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/trust"
)

const (
	// reachTimeout bounds the first connection to the keeper that the operator named.
	reachTimeout = 5 * time.Second
	// requestDir holds the host's key until the keepers have certified it.
	requestDir = recordDir + "/request"

	useInvite = "copy the line that `zeroctl invite` prints on a host of the fleet"
)

// keeperAddress adds the default port to a host.
func keeperAddress(given string) (string, error) {
	host, port, err := net.SplitHostPort(given)
	if err != nil {
		host, port = strings.Trim(given, "[]"), strconv.Itoa(defaultPorts[api.RoleKeeper])
	}
	// The message leaves the text out, because the operator may have put the token first.
	if _, err := strconv.ParseUint(port, 10, 16); err != nil || host == "" || strings.HasPrefix(host, "zero-join-") || strings.ContainsAny(host, " /") {
		return "", refuse("the first argument is not a keeper's HOST or HOST:PORT: %s", useInvite)
	}
	return net.JoinHostPort(host, port), nil
}

func parseToken(text []byte) (*trust.Join, error) {
	token, err := trust.ParseJoin(text)
	if err != nil {
		return nil, refuse("the token is incomplete or was changed: %s", useInvite)
	}
	if token.Role() != api.RoleOperator && token.Role() != api.RoleProxy {
		return nil, refuse("this token is the join file of one %s, and not for a whole host: %s", token.Role(), useInvite)
	}
	return token, nil
}

// Join adds this host to the fleet of the keeper at address.
func (s Session) Join(ctx context.Context, address string, tokenText []byte, o Options) (Result, error) {
	address, err := keeperAddress(address)
	if err != nil {
		return Result{}, err
	}
	token, err := parseToken(tokenText)
	if err != nil {
		return Result{}, err
	}
	r, stored, err := begin(o)
	if err != nil {
		return Result{}, err
	}
	h := s.on(r)
	defer h.fleet.close()
	switch {
	case h.Local != nil || token.Role() == api.RoleProxy:
		err = h.joinLocal(ctx, address, token, stored)
		return h.result, err
	case !stored:
		err = h.surveyJoin(ctx, address, token)
	case h.First:
		err = refuse("this host has created a cluster: run the line on the other hosts, or run `zeroctl leave` first")
	case h.did(stepIdentity):
		err = sameFleet(token)
	}
	if err != nil {
		return h.result, err
	}
	return h.install(ctx, token)
}

func sameFleet(token *trust.Join) error {
	identity, err := trust.Load(identityFile)
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(identity.Roster().Authorities, func(ca []byte) bool { return trust.Hash(ca) == token.Hash() }) {
		return refuse("this host belongs to the fleet %s, and the token is of another CA: run `zeroctl leave` first", identity.Roster().Fleet)
	}
	return nil
}

// reach checks that a keeper of the token's CA listens at address, and returns the IP address from which this host reaches it.
func reach(ctx context.Context, address string, token *trust.Join) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, reachTimeout)
	defer cancel()
	conn, err := link.Network{}.Dial(ctx, address)
	if err != nil {
		return "", refuse("no keeper answers at %s (%w): check the address and the firewall, or %s", address, err, useInvite)
	}
	defer conn.Close()
	if _, err := trust.New().Pinned(ctx, conn, token); err != nil {
		return "", refuse("%s is no keeper of the token's fleet, so the token was not sent (%w): %s", address, err, useInvite)
	}
	ip, _, err := net.SplitHostPort(conn.LocalAddr().String())
	return ip, err
}

// present shows the token to the keepers. Only a certificate request spends it.
func (h *host) present(ctx context.Context, keepers []string, token *trust.Join, request []byte) (answer api.HostJoinAnswer, _ error) {
	name := operatorOf(h.Name)
	if token.Role() == api.RoleProxy {
		name = h.Name
	}
	client, err := link.Network{}.Newcomer(link.Caller{Keepers: keepers, Hello: api.HelloRequest{Role: api.RoleOperator, ID: name}}, token)
	if err != nil {
		return answer, err
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	err = rpc.Call(ctx, client.Query, api.HostJoin, nil, api.HostJoinRequest{Secret: token.Secret(), Name: name, Request: request}, &answer)
	return answer, err
}

func (h *host) surveyJoin(ctx context.Context, address string, token *trust.Join) error {
	ip, err := reach(ctx, address, token)
	if err != nil {
		return err
	}
	if h.IP == "" {
		h.IP = ip
	}
	offer, err := h.present(ctx, []string{address}, token, nil)
	if err != nil {
		return refuse("%w", err)
	}
	if h.Roles == nil {
		h.Roles = []string{api.RoleAgent, api.RoleProxy}
		if len(offer.Keepers) < fullQuorum {
			h.Roles = slices.Sorted(slices.Values(allRoles))
		}
	}
	h.Keepers = offer.Keepers
	if h.has(api.RoleKeeper) {
		h.Keepers = append(h.Keepers, h.listen(api.RoleKeeper))
	}
	g, err := h.chooseGroup(offer)
	if err != nil {
		return err
	}
	h.obstacle(dbserver.OfHost, h.surveyServiceAddress(offer.Groups))
	if err := h.surveyHost(ctx); err != nil {
		return err
	}
	if !h.has(api.RoleAgent) || !h.surveyServer(ctx) {
		return h.endHostSurvey(ctx)
	}
	if g.Name == "" && len(offer.Groups) > 0 {
		h.result.note("Host group %s is new, so this server gets none of the fleet's data. For a replica, give an existing group, as in --group %s.", h.Group, offer.Groups[0].Name)
	}
	if g.Name == "" || h.Restored {
		h.asPrimary(ctx)
	} else {
		h.asReplica(ctx, g, offer.ProbePassword)
	}
	return h.endHostSurvey(ctx)
}

// chooseGroup settles the host's group and cluster. It returns the zero value for a group that does not exist yet.
func (r *record) chooseGroup(offer api.HostJoinAnswer) (api.Group, error) {
	var names []string
	for _, g := range offer.Groups {
		names, r.Cluster = append(names, g.Name), g.Cluster
	}
	if r.Group == "" && len(names) == 1 {
		r.Group = names[0]
	}
	g := find(offer.Groups, func(g api.Group) bool { return g.Name == r.Group })
	switch {
	case len(names) > 0 && offer.ProbePassword == "" && (r.has(api.RoleAgent) || r.has(api.RoleProxy)):
		return g, refuse("the keepers do not have the passwords of this fleet: %s", addByHand)
	case r.Group == "" && r.has(api.RoleAgent):
		return g, refuse("the fleet has the host groups %v: give one of them, or a new name, as --group", names)
	case r.Restored && g.Frozen == "":
		return g, refuse("--restored is for a host group that is frozen since the restore of its keepers, which %q is not: leave the flag out", r.Group)
	case g.Suspended && g.Frozen != "" && !r.Restored && r.has(api.RoleAgent):
		return g, refuse("host group %s still has the servers of the original site: restore its data on one host, and join that first, with --restored", r.Group)
	case g.Name != "":
		r.Cluster = g.Cluster
	}
	return g, nil
}

// redeem spends the token. The keepers answer the same key again, so the key is stored before it is sent.
func (h *host) redeem(ctx context.Context, token *trust.Join) error {
	holder, err := trust.Open(requestDir)
	if err != nil {
		return err
	}
	if _, certified := holder.Identity(); !certified {
		request, err := holder.Request()
		if err != nil {
			return err
		}
		answer, err := h.present(ctx, h.Keepers, token, request)
		if err != nil {
			return err
		}
		if err := holder.Install(answer.Certificate, answer.Roster); err != nil {
			return fmt.Errorf("the keepers' answer: %w", err)
		}
	}
	return h.writeIdentity(holder.File())
}
