package keyrotation

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/trust"
	"github.com/zerokeeper/zero/transport/wait"
	"github.com/zerokeeper/zero/transport/wire"
)

const (
	leadEvery = 250 * time.Millisecond
	ageEvery  = time.Minute
)

// Rotator is the keeper's part of the rotations.
type Rotator struct {
	env   *feature.Env
	dates dates

	mu       sync.Mutex
	problems map[string]string // by key: what a daemon has last reported to this leader
	missing  string            // why the last search for the signing CA's key failed
}

// New returns a Rotator. The caller runs its Run on every keeper.
func New(env *feature.Env) *Rotator { return &Rotator{env: env, problems: map[string]string{}} }

// Handlers implements feature.Feature.
func (r *Rotator) Handlers() wire.Handlers {
	return wire.Handlers{
		api.TrustRenew:          rpc.Handle(r.renew, []string{"certificates", "signature"}),
		api.TrustRotateKeys:     rpc.Handle(r.rotateKeys, nil),
		api.TrustRotateCA:       rpc.Handle(r.rotateCA, []string{"authority"}),
		api.TrustRotation:       rpc.Handle(r.rotation, nil),
		api.TrustAuthorityFetch: rpc.Handle(r.giveAuthorities, nil),
	}
}

// Lead implements feature.Feature. It retires old CAs, and asks for new keys in place of old ones.
func (r *Rotator) Lead(ctx context.Context, term uint64) {
	defer func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		clear(r.problems) // the daemons tell the next leader
	}()
	r.dates.begin()
	defer r.dates.end()
	var seen uint64
	var looked time.Time
	var locals lateLocals
	for wait.Tick(ctx, leadEvery) {
		state := r.env.Store.State()
		row := state.Trust()
		if row == nil || r.env.Trust.External() || row.Index == seen && time.Since(looked) < ageEvery && len(row.Authorities) == 1 {
			continue
		}
		seen, looked = row.Index, time.Now()
		command := cmp.Or(locals.overdue(r.withOldCA(state)), r.next(state))
		if command == nil {
			continue
		}
		if _, err := feature.Refused(r.env.Store.ProposeInTerm(ctx, term, r.header(), command)); err != nil && ctx.Err() == nil {
			r.env.Log.Warn("a step of a rotation failed, and is tried again", "error", err)
			wait.Sleep(ctx, 10*leadEvery)
		}
	}
}

// header stamps a command with the clock by which the Rotator has judged the keys' ages.
func (r *Rotator) header() fsm.Header { return fsm.Header{Time: r.env.Now().UnixNano()} }

// next returns the step that is due, or nil.
func (r *Rotator) next(state *fsm.State) fsm.Command {
	row, now := state.Trust(), r.env.Now().UnixNano()
	if len(row.Authorities) > 1 {
		if len(r.withOldCA(state)) > 0 || r.sealsSecrets(state) {
			return nil
		}
		return &fsm.RetireAuthorities{Certificate: signer(row), Hash: trust.Hash(signer(row))}
	}
	aged := func(c *fsm.Credential) bool { return c.Daemon() && c.Valid(now) && c.Due == 0 && c.Aged(now) }
	if r.env.Trust.Authority() != nil && slices.ContainsFunc(state.Credentials(), aged) {
		return &fsm.RotateKeys{OnlyAged: true}
	}
	return nil
}

// sealsSecrets reports whether an old CA must stay until its secrets are sealed anew. A key that the leader cannot get from
// another keeper within a minute may be lost, and replacing the CA is the remedy for that.
func (r *Rotator) sealsSecrets(state *fsm.State) bool {
	row := state.Trust()
	recent := r.env.Now().Sub(time.Unix(0, row.Replacing)).Abs() < time.Minute
	return slices.ContainsFunc(row.Authorities[:len(row.Authorities)-1], func(old []byte) bool {
		hash := trust.Hash(old)
		return (recent || r.env.Trust.AuthorityOf(old) != nil) && slices.ContainsFunc(fsm.Secrets(state), func(s *fsm.Secret) bool { return s.Authority == hash })
	})
}

func signer(row *fsm.Trust) []byte { return row.Authorities[len(row.Authorities)-1] }

// withOldCA lists whom the retirement of the old CAs would lock out.
func (r *Rotator) withOldCA(state *fsm.State) []api.Straggler {
	row := state.Trust()
	if len(row.Authorities) == 1 || r.env.Trust.External() {
		return nil
	}
	hash := trust.Hash(signer(row))
	list := r.stragglers(state, func(c *fsm.Credential) bool { return c.Issuer != hash })
	credentials := state.Credentials()
	for _, m := range r.env.Members() { // a keeper signs its first certificate itself, so the roster may not know it yet
		if !slices.ContainsFunc(credentials, func(c *fsm.Credential) bool {
			return c.Role == api.RoleKeeper && (c.Name == m.Name || c.Member == m.ID)
		}) {
			list = append(list, api.Straggler{Identity: api.Identity{Role: api.RoleKeeper, Name: m.Name}, Problem: "the certificate list has no key of this member"})
		}
	}
	return list
}

// stragglers lists the valid credentials that are behind, by role and name.
func (r *Rotator) stragglers(state *fsm.State, behind func(*fsm.Credential) bool) (list []api.Straggler) {
	now := r.env.Now().UnixNano()
	for _, c := range state.Credentials() {
		if c.Valid(now) && behind(c) {
			id := api.Identity{Fleet: state.Trust().Fleet, Role: c.Role, Name: c.Name, Cluster: c.Cluster, Datasource: c.Datasource, Key: c.Key, Accounts: c.Accounts}
			list = append(list, api.Straggler{Identity: id, Problem: r.problem(c.Key)})
		}
	}
	slices.SortFunc(list, func(a, b api.Straggler) int { return cmp.Or(cmp.Compare(a.Role, b.Role), cmp.Compare(a.Name, b.Name)) })
	return list
}

func (r *Rotator) problem(key string) string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.problems[key]
}
