package setup

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/trust"
)

const siteLost = "the site was lost"

// surveyLostSite checks the two files from which keepers are restored, if they are given.
func (h *host) surveyLostSite() (err error) {
	if (h.Snapshot == "") != (h.CAFile == "") {
		return refuse("a lost site needs both --snapshot and --ca-file")
	}
	if h.Snapshot == "" {
		return nil
	}
	for _, path := range []*string{&h.Snapshot, &h.CAFile} {
		if *path, err = filepath.Abs(*path); err != nil {
			return err
		}
	}
	if _, err := os.Stat(h.Snapshot); err != nil {
		return refuse("%w: `zeroctl backup fetch --snapshot` takes one from the backup repository", err)
	}
	if _, err := h.savedCA(); err != nil {
		return refuse("%w", err)
	}
	h.result.note("The new site touches nothing outside itself until `zeroctl backup adopt`. From then on the old site must stay off, because both have a writable primary.")
	return nil
}

func (h *host) savedCA() (*trust.Join, error) {
	saved, err := trust.LoadJoin(h.CAFile)
	if err == nil && saved.Authority() == nil {
		err = fmt.Errorf("%s does not have the CA's key: give the zerokeeper.join of the first host, or the file of the last `zeroctl trust rotate-ca`", h.CAFile)
	}
	return saved, err
}

func (h *host) lostSiteSteps() []step {
	return []step{
		{stepIdentity, "Make the operator " + operatorOf(h.Name) + " with the CA of " + h.CAFile + ".", h.restoreIdentity},
		{"snapshot", "Restore the configuration, the passwords and the certificate list from " + h.Snapshot + ".", h.restoreKeeper},
		{api.RoleKeeper, "Start the first keeper on " + h.listen(api.RoleKeeper) + ".", func(ctx context.Context) error { return h.startFirstKeeper(ctx, 0) }},
		{"lost hosts", "Revoke the identities of all former hosts, and unregister their proxies.", h.forgetSite},
	}
}

func (h *host) restoreIdentity(context.Context) error {
	saved, err := h.savedCA()
	if err != nil {
		return err
	}
	operator, err := saved.Authority().Issue(api.Identity{Role: api.RoleOperator, Name: operatorOf(h.Name)})
	if err != nil {
		return err
	}
	if err := writeJoinFile(api.RoleKeeper, saved.File()); err != nil {
		return err
	}
	return h.writeIdentity(operator.File())
}

// restoreKeeper may empty the directory, because the plan found it empty and no keeper has run there since.
func (h *host) restoreKeeper(ctx context.Context) error {
	dir := dataDir(api.RoleKeeper)
	if err := os.RemoveAll(dir); err != nil {
		return err
	}
	if err := h.writeKeeper(0); err != nil {
		return err
	}
	if err := command(ctx, program(api.RoleKeeper), "restore", "--snapshot", h.Snapshot); err != nil {
		return err
	}
	return command(ctx, "chown", "--recursive", "zero:"+program(api.RoleKeeper), dir)
}

// forgetSite frees the lost hosts' names and addresses for their successors.
func (h *host) forgetSite(ctx context.Context) error {
	v, err := h.fleet.view(ctx)
	if err != nil {
		return err
	}
	if h.Cluster = v.group(h.Group).Cluster; h.Cluster == "" {
		return fmt.Errorf("the snapshot has no host group %s: see `zeroctl group list`, run `zeroctl leave --local`, and begin again", h.Group)
	}
	var roster api.TrustStatusAnswer
	if err := h.fleet.read(ctx, api.TrustStatus, struct{}{}, &roster); err != nil {
		return err
	}
	holder, err := trust.Load(identityFile)
	if err != nil {
		return err
	}
	operator, _ := holder.Identity()
	err = h.fleet.revoke(ctx, func(id api.Enrolment) bool {
		own := id.Key == operator.Key || slices.ContainsFunc(roster.Keepers, func(k api.KeeperTrust) bool { return k.Identity != nil && k.Identity.Key == id.Key })
		return !own && slices.ContainsFunc(roster.Identities, func(d api.Enrolment) bool { return slices.Contains(allRoles, d.Role) && ofHost(id, d.Name) })
	})
	if err != nil {
		return err
	}
	for _, p := range v.Proxies {
		if err := h.fleet.dropProxy(ctx, p.ID, siteLost); err != nil {
			return err
		}
	}
	return nil
}

// thaw names this server as the primary. A frozen group cannot lose servers, so the others go afterwards.
func (h *host) thaw(ctx context.Context) error {
	address := h.Server.Address()
	err := h.fleet.write(ctx, api.GroupThaw, api.GroupThawRequest{HostGroup: h.Group, Primary: address, Reason: siteLost, Apply: true}, nil)
	if err != nil && !hasCode(err, api.NotFrozen) {
		return err
	}
	v, err := h.fleet.view(ctx)
	if err != nil {
		return err
	}
	g := v.group(h.Group)
	if g.Primary != address {
		return fmt.Errorf("%s has become the primary of %s meanwhile: run `zeroctl leave`, and join with an empty server", g.Primary, h.Group)
	}
	for _, m := range g.Datasources {
		if m.Address != address {
			if err := h.fleet.dropServer(ctx, g, m.Address, siteLost); err != nil {
				return err
			}
		}
	}
	return h.awaitAgent(ctx)
}

// tellOfSuspension ends setup and join at a rebuilt site that is not adopted.
func (h *host) tellOfSuspension(v view) {
	if len(v.Groups) == 0 || !v.Groups[0].Suspended {
		return
	}
	h.result.next("This site leaves the archive, the virtual IP and the receivers alone: it takes no backups, and tells nobody of an incident.")
	h.result.next("If the old site is gone for good, resume them with `zeroctl backup adopt %s --yes`. In a rehearsal, do not.", cmp.Or(h.Group, v.Groups[0].Name))
	if slices.ContainsFunc(v.Groups, func(g api.Group) bool { return g.Site != nil && !g.Site.Writes() }) {
		h.result.next("The backups are a standby's. `zeroctl site promote GROUP --source-lost` makes this site writable, and changes nothing at the source.")
	}
}
