package roster

import (
	"context"
	"slices"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/trust"
)

// nameToBar returns the role, name and cluster that a revocation concerns. keys are the keys that it has found.
func nameToBar(req api.RevokeRequest, keys []fsm.Credential) api.Identity {
	id := api.Identity{Role: req.Role, Name: req.Name, Cluster: req.Cluster}
	if len(keys) > 0 {
		id.Cluster = keys[0].Cluster
	}
	return id
}

// checkBar refuses a bar that would keep nobody out.
func (r *Registrar) checkBar(req api.RevokeRequest, keys []fsm.Credential) error {
	switch {
	case !r.env.Trust.External():
		return api.Errorf(api.BadRequest, "--bar is for an own PKI: in this fleet a revoked name gets a new key only from an operator")
	case req.Key != "":
		return api.Errorf(api.BadRequest, "--bar ends every key of the name, and --key only one: give one of them")
	case len(keys) == 0:
		return nothingToRevoke(req)
	case slices.ContainsFunc(keys, func(c fsm.Credential) bool { return c.Cluster != keys[0].Cluster }):
		return api.Errorf(api.BadRequest, "several clusters have a proxy %q: name the cluster", req.Name)
	}
	return nil
}

// nextBar reports whether a name is barred, and returns the row whose revocation reverses that.
func (r *Registrar) nextBar(id api.Identity) (row fsm.Credential, barred bool) {
	entry, barred := trust.NextBar(r.refresh().roster.Revoked, id)
	return fsm.Credential{Key: entry, Role: id.Role, Name: id.Name, Cluster: id.Cluster}, barred
}

// barred lists the names that no key admits.
func (r *Registrar) barred(state *fsm.State) (list []api.Identity) {
	for _, entry := range slices.Sorted(slices.Values(trust.Bars(r.refresh().roster.Revoked))) {
		if c := state.Credential(entry); c != nil {
			list = append(list, identityOf(state.Trust().Fleet, c))
		}
	}
	return list
}

// unbar admits new keys of a name again. The revoked keys stay revoked.
func (r *Registrar) unbar(ctx context.Context, state *fsm.State, id api.Identity) error {
	if id.Role == api.RoleProxy && id.Cluster == "" {
		return api.Errorf(api.BadRequest, "a proxy's name is barred in one cluster: give --cluster")
	}
	row, barred := r.nextBar(id)
	if barred {
		return r.propose(ctx, &fsm.RevokeCredentials{Credentials: []fsm.Credential{row}, Bars: true})
	}
	if first, _ := trust.NextBar(nil, id); state.Credential(first) != nil { // a retry
		return nil
	}
	return api.Errorf(api.KeyMissing, "%.64s %.64q is not barred: `zeroctl trust list` shows the barred names", id.Role, id.Name)
}
