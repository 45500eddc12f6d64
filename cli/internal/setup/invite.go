package setup

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/cli/internal/confedit"
	"github.com/zerokeeper/zero/cli/internal/phrase"
	"github.com/zerokeeper/zero/transport/api"
)

// TokenLife is how long a token admits hosts by default.
const TokenLife = time.Hour

// Invitation says which hosts a token is for.
type Invitation struct {
	Hosts   int
	Valid   time.Duration
	Group   string
	Replace string // the name of a lost host, which is removed first

	accounts []string // of local proxies
}

// Invite makes the line for further hosts. It needs only an operator's identity.
func (s Session) Invite(ctx context.Context, in Invitation) (Result, error) {
	result := Result{Plan: []string{}}
	if err := checkName("--group", in.Group); err != nil {
		return result, err
	}
	f := &fleet{open: s.Configured}
	v, err := f.current(ctx, func(v view) (err error) {
		if in.Replace != "" {
			_, err = f.findLost(ctx, v, in.Replace)
		}
		return err
	})
	if err != nil {
		return result, err
	}
	var (
		steps []step
		token api.TokenAnswer
		lost  lostHost
	)
	if in.Replace != "" {
		if lost, err = f.findLost(ctx, v, in.Replace); err != nil {
			return result, err
		}
		steps, in.Group = f.removalSteps(v, lost), cmp.Or(in.Group, v.groupOf(lost.server).Name)
		noteRemoval(&result, v, lost.name, lost.server)
	}
	request, err := f.inviteRequest(ctx, v, in, lost, &result)
	if err != nil {
		return result, err
	}
	create := func(ctx context.Context) error {
		return f.write(ctx, api.HostInvite, request, &token)
	}
	if in.Replace == "" && !s.DryRun {
		result.Changed, err = true, create(ctx)
	} else {
		steps = append(steps, step{"token", fmt.Sprintf("Make a token for further hosts (%d), valid for %s.", in.Hosts, in.Valid), create})
		if agreed, err := s.propose(ctx, &result, cmp.Or(in.Replace, "the fleet"), goOn, steps); !agreed {
			return result, err
		}
		err = s.perform(ctx, steps)
	}
	if err != nil {
		return result, err
	}
	if request.Accounts != "" {
		result.invite(v, v.Leader.Address, "", token)
		return result, nil
	}
	result.invite(v, v.Leader.Address, in.Group, token)
	// By default a host gets every role, or none of a keeper in a fleet that has enough of them.
	if len(lost.roles) > 0 && (len(lost.roles) < len(allRoles) || len(v.Members) > fullQuorum) {
		result.Join += " --roles " + strings.Join(lost.roles, ",")
	}
	if zone := v.agent(lost.server).Zone; plainName.MatchString(zone) {
		result.Join += " --zone " + zone
	}
	return result, nil
}

// invite adds the line for the next hosts.
func (r *Result) invite(v view, keeper, group string, token api.TokenAnswer) {
	if host, ok := strings.CutSuffix(keeper, fmt.Sprint(":", defaultPorts[api.RoleKeeper])); ok {
		keeper = strings.Trim(host, "[]")
	}
	r.Join, r.Token, r.Expires = "zeroctl join "+keeper+" "+token.Token, token.Token, token.Expires
	isNew := v.group(group).Name == ""
	if group != "" && (isNew || len(v.Groups) > 1) {
		r.Join += " --group " + group
	}
	if group != "" && isNew {
		r.next("The first server that joins becomes the primary of the new host group %s. Let it finish before the others begin.", group)
	}
}

// lostHost is what the roster knows of a host.
type lostHost struct {
	name, server string
	roles        []string

	proxy api.Enrolment // its proxy's newest identity
}

// findLost refuses a host that still works, and one whose server may have the only copy of a write.
func (f *fleet) findLost(ctx context.Context, v view, name string) (lostHost, error) {
	lost := lostHost{name: name}
	var roster api.TrustStatusAnswer
	if err := f.read(ctx, api.TrustStatus, struct{}{}, &roster); err != nil {
		return lost, err
	}
	known := false
	for _, id := range roster.Identities { // revoked ones too, which an interrupted run leaves
		if id.Name == name && id.Role == api.RoleProxy && !id.Since.Before(lost.proxy.Since) {
			lost.proxy = id
		}
		known = known || ofHost(id, name)
		if id.Name == name && slices.Contains(allRoles, id.Role) && !slices.Contains(lost.roles, id.Role) {
			lost.roles = append(lost.roles, id.Role)
		}
		if id.Name == name && id.Role == api.RoleAgent && id.Revoked.IsZero() {
			lost.server = id.Datasource
		}
	}
	g, agent, proxy := v.groupOf(lost.server), v.agent(lost.server), v.proxy(name)
	switch {
	case !known:
		return lost, refuse("the fleet has no host %q: `zeroctl trust list` shows the names", name)
	case v.Leader.Name == name, agent.Connected && heard(agent.AgeMS), proxy.Connected && heard(proxy.AgeMS):
		return lost, refuse("%s still runs: use `zeroctl leave` there, or turn it off", name)
	case g.Name != "" && g.Primary == lost.server:
		return lost, refuse("%s is still the primary of %s: run `zeroctl failover %[2]s` first", name, g.Name)
	}
	return lost, primaryServes(v, g)
}

// heard reports whether a heartbeat of that age shows a living host. The connection of a host without power lingers.
func heard(ageMS int64) bool { return ageMS >= 0 && ageMS < 2000 }

// primaryServes refuses to remove a replica while the group may need it for a failover.
func primaryServes(v view, g api.Group) error {
	if a := v.agent(g.Primary); g.Name != "" && !awaitsArming(g) && (!heard(a.AgeMS) || a.MySQL.Status != 1 || v.fenced(g)) {
		return refuse("the primary %s is not known to be writable, so a replica may have the last copy of a write: repair what `zeroctl status` shows first", g.Primary)
	}
	return nil
}

func ofHost(id api.Enrolment, name string) bool {
	return id.Name == name && slices.Contains(allRoles, id.Role) || id.Role == api.RoleOperator && (id.Name == operatorOf(name) || id.Name == consoleOf(name))
}

// noteRemoval names the protections that the fleet loses with a host.
func noteRemoval(r *Result, v view, name, server string) {
	if g := v.groupOf(server); len(g.Datasources) == 2 {
		r.note("%s is left with one server, whose writes have no second copy.", g.Name)
	}
	if v.keeper(name).ID != "" && len(v.Members) > 1 && len(v.Members) <= fullQuorum {
		r.note("Fewer than %d keepers remain, so the fleet cannot lose another until a host joins.", fullQuorum)
	}
}

func (f *fleet) removalSteps(v view, lost lostHost) (steps []step) {
	reason := phrase.HostLost(lost.name)
	if g := v.groupOf(lost.server); g.Name != "" {
		steps = append(steps, step{"server", "Remove " + lost.server + " from host group " + g.Name + ".", func(ctx context.Context) error {
			return f.dropServer(ctx, g, lost.server, reason)
		}})
	}
	if slices.Contains(lost.roles, api.RoleProxy) {
		steps = append(steps, step{api.RoleProxy, "Unregister its proxy.", func(ctx context.Context) error { return f.dropProxy(ctx, lost.name, reason) }})
	}
	if v.node(lost.name) != nil {
		steps = append(steps, step{relayPort, "Forget its relay port.", func(ctx context.Context) error { return f.forgetNode(ctx, lost.name) }})
	}
	if v.keeper(lost.name).ID != "" {
		steps = append(steps, step{api.RoleKeeper, "Remove its keeper.", func(ctx context.Context) error { return f.dropKeeper(ctx, lost.name) }})
	}
	return append(steps, step{"revocation", "Revoke its identities, so that it cannot return as it was.", func(ctx context.Context) error {
		return f.revoke(ctx, func(id api.Enrolment) bool { return ofHost(id, lost.name) })
	}})
}

// dropServer removes a server that cannot confirm that it has stopped acknowledging.
func (f *fleet) dropServer(ctx context.Context, g api.Group, address, reason string) error {
	if serverOf(g, address).Replica != "" {
		err := f.write(ctx, api.ReplicaDrop, api.ReplicaDropRequest{HostGroup: g.Name, Address: address, Reason: reason}, nil)
		if err != nil && !hasCode(err, api.KeyMissing) {
			return err
		}
	}
	return f.edit(ctx, g.Cluster, "", reason, confedit.RemoveServer(address))
}

func (f *fleet) dropProxy(ctx context.Context, name, reason string) error {
	v, err := f.view(ctx)
	if p := v.proxy(name); err != nil || p.ID == "" || p.Status == api.StatusUnreg {
		return err
	}
	return f.write(ctx, api.ProxyDrop, api.ProxyRef{ID: name, Reason: reason, Force: true}, nil)
}

func (f *fleet) dropKeeper(ctx context.Context, name string) error {
	v, err := f.view(ctx)
	if err != nil || v.keeper(name).ID == "" {
		return err
	}
	return f.write(ctx, api.MemberRemove, api.MemberRemoveRequest{Member: v.keeper(name).ID}, nil)
}

// revoke ends the valid keys that match. Operators come last, because the caller may be one of them.
func (f *fleet) revoke(ctx context.Context, match func(api.Enrolment) bool) error {
	var roster api.TrustStatusAnswer
	if err := f.read(ctx, api.TrustStatus, struct{}{}, &roster); err != nil {
		return err
	}
	for _, operators := range []bool{false, true} {
		for _, id := range roster.Identities {
			if !id.Revoked.IsZero() || !match(id) || operators != (id.Role == api.RoleOperator) {
				continue
			}
			if err := f.write(ctx, api.TrustRevoke, api.RevokeRequest{Role: id.Role, Name: id.Name, Cluster: id.Cluster, Key: id.Key, Force: true}, nil); err != nil {
				return fmt.Errorf("revoke %s %s: %w", id.Role, id.Name, err)
			}
		}
	}
	return nil
}
