package setup

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/cli/internal/confedit"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/conf"
	"github.com/zerokeeper/zero/transport/finding"
)

// DeclaredReason is recorded with the changes of a Declared.
const DeclaredReason = "containers apply"

// Declared is a host group whose daemons somebody else starts, as in containers.
//
// Its methods do what is possible now, and return what is still missing. The caller repeats one until it returns nil or a Refusal.
type Declared struct {
	confedit.Group
	Cluster       string
	ProbePassword string
	Restored      bool               // the data of the first server is a backup
	WriteAlone    *bool              // nil: the group keeps its value
	Authority     string             // the certificate of the servers' CA; empty: unknown
	Encrypt       *bool              // nil: a new group is encrypted, and another keeps its value
	Standing      []api.TokenRequest // the daemons' join secrets, which may be newer than those in the keepers' join file
	Keepers       Keepers
	Say           func(format string, args ...any)
}

func (d Declared) fleet() *fleet { return &fleet{client: d.Keepers} }

func (d Declared) stays(m api.GroupMember) bool { return slices.Contains(d.Servers, m.Address) }

// look returns the status and the group, which is zero before its creation.
func (d Declared) look(ctx context.Context) (view, api.Group, error) {
	v, err := d.fleet().view(ctx)
	g := v.group(d.Name)
	switch flavor := cmp.Or(g.Flavor, api.FlavorMariaDB); {
	case err != nil || g.Name == "":
	case flavor != d.Flavor:
		err = refuse("host group %s runs %s, and cannot change to %s", g.Name, flavor, d.Flavor)
	case !slices.ContainsFunc(g.Datasources, d.stays):
		err = refuse("host group %s would keep none of its servers, such as %s: check --servers", g.Name, g.Primary)
	case len(d.Servers) == 1 && len(g.Datasources) > 1:
		err = refuse("host group %s has replicas, and with one server no write would have a second copy: keep at least two", g.Name)
	}
	return v, g, err
}

// Grow creates the group as setup does, or adds the servers that it lacks.
func (d Declared) Grow(ctx context.Context) error {
	v, g, err := d.look(ctx)
	if err != nil {
		return err
	}
	var (
		edits []confedit.Edit
		added []string
		first string
	)
	if g.Name == "" {
		for _, secret := range d.Standing {
			if err := d.fleet().write(ctx, api.TrustToken, secret, nil); err != nil && !hasCode(err, api.BadJoinToken) { // a withdrawn one stays so
				return err
			}
		}
		primary, err := d.firstPrimary(v)
		if err != nil {
			return err
		}
		var stored api.Secret
		if err := d.fleet().write(ctx, api.SecretCreate, api.Secret{Name: api.ProbeSecret, Cluster: d.Cluster, Value: d.ProbePassword}, &stored); err != nil {
			return err
		}
		if stored.Value != d.ProbePassword && !d.rotated(ctx) {
			return refuse("the keepers' secret %s differs from the servers' probe password: give the files that this fleet was made with", api.ProbeSecret)
		}
		group := confedit.Group{Name: d.Name, Flavor: d.Flavor, Servers: []string{primary}}
		first, err = v.firstConfiguration(d.Cluster, group, d.firstEdition(v))
		if err != nil {
			return err
		}
		edits = append(edits, confedit.AddGroup(group))
		if d.Encrypt == nil && !v.hasOlderKeeper() {
			edits = append(edits, setAuthority(d.Name, d.Authority))
		}
	}
	for _, address := range d.Servers {
		if serverOf(g, address).Address == "" {
			edits, added = append(edits, confedit.AddServer(d.Name, address, false)), append(added, address)
		}
	}
	if len(edits) == 0 {
		return nil
	}
	if err = d.fleet().edit(ctx, d.Cluster, first, DeclaredReason, edits...); err == nil {
		d.Say("Added %s to host group %s.", strings.Join(added, ", "), d.Name)
	}
	return err
}

// rotated reports whether the keepers are known to have replaced the passwords of the fleet's files.
func (d Declared) rotated(ctx context.Context) bool {
	var r api.PasswordRotation
	err := d.fleet().read(ctx, api.SecretRotation, struct{}{}, &r)
	return err == nil && r.Generation > 0
}

// firstEdition is the newest only for empty or restored servers. Others may belong to a fleet that has lost its keepers, and whose
// operator has agreed to no later edition.
func (d Declared) firstEdition(v view) int {
	for i, address := range d.Servers {
		if i == 0 && d.Restored {
			continue
		}
		if a := v.agent(address); cmp.Or(a.Position, a.Applied) != "" {
			return baseEdition
		}
	}
	return conf.NewestEdition
}

// firstPrimary returns the only server that has data and is no replica, as after a restore or the loss of all keepers. If there is
// none, it returns the first empty server. Beside replicas with data that one stays closed (R42), until a failover picks the best.
// It does not guess otherwise, because auto_clone would overwrite the servers that are ahead.
func (d Declared) firstPrimary(v view) (string, error) {
	var empty, sources, filled []string
	for _, address := range d.Servers {
		a, err := v.running(address)
		if err != nil {
			return "", err
		}
		position := cmp.Or(a.Position, a.Applied)
		if position == "" {
			empty = append(empty, address)
			continue
		}
		filled = append(filled, address+" at "+position)
		if a.Role != roleReplica {
			sources = append(sources, address)
		}
	}
	switch {
	case len(sources) == 1: // R25: the keepers still freeze the group if its agents remember a switch
		return sources[0], nil
	case len(sources) == 0 && len(empty) > 0:
		return empty[0], nil
	}
	return "", refuse("the keepers have no host group %s, and several servers have data and could be its primary (%s): bring the keepers' volumes back, "+
		"or save the data of all but the right one and empty their volumes", d.Name, strings.Join(filled, "; "))
}

// Open lets the primary of a new group open, and returns nil once a write would have a second copy.
func (d Declared) Open(ctx context.Context) error {
	v, g, err := d.look(ctx)
	if err != nil {
		return err
	}
	missing := d.protected(v, g)
	if missing == nil {
		return nil
	}
	create := api.RepairRequest{ID: rand.Text(), Address: g.Primary, Kind: api.RepairCreate}
	return cmp.Or(d.fleet().send(ctx, Keepers.Write, api.ServerRepair, create, nil), missing) // it changes nothing in a group that has run
}

// protected returns nil if the primary is writable, and a replica that stays acknowledges. A single server needs none.
func (d Declared) protected(v view, g api.Group) error {
	acknowledges := func(m api.GroupMember) bool {
		a := v.agent(m.Address)
		return d.stays(m) && m.Address != g.Primary && m.Replica == api.ReplicaMember && heard(a.AgeMS) && a.MySQL.Status == 1
	}
	switch a := v.agent(g.Primary); {
	case len(d.Servers) > 1 && (g.Degraded != nil || !slices.ContainsFunc(g.Datasources, acknowledges)):
		return fmt.Errorf("no replica among the given servers acknowledges the writes of %s", g.Primary)
	case g.OpenSwitch != "" || !heard(a.AgeMS) || a.MySQL.Status != 1 || v.fenced(g):
		return fmt.Errorf("the primary %s is not writable", g.Primary)
	}
	return nil
}

// Shrink removes the servers that are not declared, and returns nil once none of them acknowledges. It never gives a write up.
// switchover moves a primary that has to go.
func (d Declared) Shrink(ctx context.Context, switchover func(context.Context) error) error {
	v, g, err := d.look(ctx)
	if err != nil {
		return err
	}
	surplus := slices.DeleteFunc(slices.Clone(g.Datasources), d.stays)
	if len(surplus) == 0 {
		if f := find(v.Findings, func(f api.Finding) bool { return f.Kind == string(finding.ReplicaRemoved) }); f.Kind != "" {
			return errors.New(f.Text)
		}
		return nil
	}
	if err := d.protected(v, g); err != nil {
		return err
	}
	if !slices.Contains(d.Servers, g.Primary) {
		return cmp.Or(switchover(ctx), errors.New("the replicas must follow the new primary"))
	}
	address := surplus[0].Address
	if err := d.fleet().edit(ctx, d.Cluster, "", DeclaredReason, confedit.RemoveServer(address)); err != nil {
		return err
	}
	d.Say("Removed %s from host group %s. Its data stays.", address, d.Name)
	return fmt.Errorf("%s may still acknowledge", address)
}
