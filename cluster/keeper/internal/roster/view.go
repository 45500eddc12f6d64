package roster

import (
	"context"
	"slices"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	// followPause is the least time between two checks of the state, which may change thousands of times a second.
	followPause = 20 * time.Millisecond
	// storeRetry is the pause before a roster is offered again to a Holder that refused it.
	storeRetry = 30 * time.Second
)

// view is the applied roster in the forms that requests need. It never changes.
type view struct {
	row    *fsm.Trust // nil before trust has begun
	roster api.Roster // sealed
	since  time.Time  // when this keeper first saw the version
	valid  map[name][]*fsm.Credential
	// unheld says why the Holder has not taken or stored the roster.
	unheld   error
	outdated chan struct{} // closed when there is a newer view
}

func newView() *view {
	return &view{since: time.Now(), valid: map[name][]*fsm.Credential{}, outdated: make(chan struct{})}
}

// name is what a daemon claims in its Hello. An agent is known by its datasource.
type name struct{ role, cluster, id string }

// namesOf lists the names that a daemon with this credential may claim.
func namesOf(c *fsm.Credential) []name {
	switch {
	case c.Role == api.RoleAgent:
		return []name{{role: c.Role, id: c.Datasource}}
	case c.Role == api.RoleProxy && c.Node:
		return []name{{c.Role, c.Cluster, c.Name}, {role: api.RoleNode, id: c.Name}}
	case c.Daemon():
		return []name{{c.Role, c.Cluster, c.Name}}
	}
	return nil
}

// linked reports whether the daemon of that name has a valid key, and has moved its links to TLS.
func (v *view) linked(n name) bool {
	return slices.ContainsFunc(v.valid[n], func(c *fsm.Credential) bool { return c.Linked })
}

// Run copies each change of the applied roster into the Holder, on a leader and on a follower, until ctx ends.
func (r *Registrar) Run(ctx context.Context) {
	for {
		applied, held := r.env.Store.Changed(), r.env.Trust.Changed()
		var retry <-chan time.Time
		if r.refresh().unheld != nil {
			retry = time.After(storeRetry)
		}
		select {
		case <-ctx.Done():
		case <-applied:
		case <-held:
			r.rebuild(true)
		case <-retry:
			r.rebuild(true)
		}
		if !wait.Sleep(ctx, followPause) {
			return
		}
	}
}

// refresh returns the view of the applied state.
func (r *Registrar) refresh() *view { return r.rebuild(false) }

// rebuild makes a new view if the roster has changed, or always, and gives the Holder its roster.
func (r *Registrar) rebuild(always bool) *view {
	r.refreshing.Lock()
	defer r.refreshing.Unlock()
	old, state := r.view.Load(), r.env.Store.State()
	row := state.Trust()
	if row == nil || row == old.row && !always && r.sealed(old) {
		return old
	}
	v := newView()
	credentials := state.Credentials()
	for _, c := range credentials {
		if c.Revoked == 0 {
			for _, n := range namesOf(c) {
				v.valid[n] = append(v.valid[n], c)
			}
		}
	}
	roster, err := r.env.Trust.Seal(rosterOf(row, credentials))
	if err != nil {
		r.env.Log.Error("the certificate list goes out unsealed, so keepers that lose their state will not take it back", "error", err)
	}
	v.row, v.roster = row, roster
	if old.row != nil && old.roster.Seal.Digest == roster.Seal.Digest {
		v.since = old.since
		if r.sealed(old) {
			v.roster = old.roster // a new signature would count as a change
		}
	}
	if v.unheld = r.env.Trust.SetRoster(v.roster); v.unheld != nil {
		r.env.Log.Error("this keeper cannot use or store the certificate list", "version", row.Version, "error", v.unheld)
	}
	if old.row == nil || old.row.Mode != row.Mode {
		r.env.Log.Info("the mode of trust", "mode", row.Mode, "fleet", row.Fleet, "version", row.Version)
	}
	r.view.Store(v)
	close(old.outdated)
	return v
}

// sealed reports whether a view has the best seal that this keeper can give.
func (r *Registrar) sealed(v *view) bool {
	if seal := v.roster.Seal; r.env.Trust.StrictExpiry() && len(seal.Chain) > 0 { // a seal ends with its certificate
		return slices.Equal(seal.Chain[0], r.env.Trust.Certificate().Certificate[0])
	}
	_, proved := r.env.Trust.Identity()
	return !proved || v.roster.Seal.Signature != nil
}

// rosterOf is the roster as the daemons get it, without its seal.
func rosterOf(row *fsm.Trust, credentials []*fsm.Credential) api.Roster {
	roster := api.Roster{
		Fleet: row.Fleet, Version: row.Version, Began: row.Began, Mode: api.TrustMode(row.Mode), Authorities: row.Authorities, Plain: ruleOf(row.Plain),
	}
	for _, c := range credentials {
		if c.Revoked != 0 {
			roster.Revoked = append(roster.Revoked, c.Key)
		} else if c.Generation > 0 || c.Due != 0 {
			if roster.Keys == nil {
				roster.Keys = map[string]api.KeyState{}
			}
			roster.Keys[api.KeyIndex(c.Key)] = api.KeyState{Generation: c.Generation, Digest: c.Digest, Due: c.Due != 0}
		}
	}
	return roster
}

func ruleOf(stored fsm.PlainRule) api.PlainRule {
	rule := api.PlainRule{Zabbix: stored.Zabbix}
	for _, s := range stored.Sections {
		rule.Sections = append(rule.Sections, api.PlainSections(s))
	}
	return rule
}

func storedRule(rule api.PlainRule) fsm.PlainRule {
	stored := fsm.PlainRule{Zabbix: rule.Zabbix}
	for _, s := range rule.Sections {
		stored.Sections = append(stored.Sections, fsm.PlainSections(s))
	}
	return stored
}

func identityOf(fleet string, c *fsm.Credential) api.Identity {
	return api.Identity{
		Fleet: fleet, Key: c.Key, Role: c.Role, Name: c.Name, Cluster: c.Cluster, Datasource: c.Datasource, Node: c.Node, Prefixes: c.Prefixes,
		Lapses: c.Lapses, Accounts: c.Accounts,
	}
}

// timeOf turns a stored time into one of the API. 0 stays zero.
func timeOf(nanos int64) time.Time {
	if nanos == 0 {
		return time.Time{}
	}
	return time.Unix(0, nanos).UTC()
}
