package keyrotation

import (
	"context"
	"fmt"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/cluster/keeper/internal/propose"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/clip"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/trust"
	"github.com/zerokeeper/zero/transport/wire"
)

const (
	maxProblem = 512 // bytes
	// shortDigest is how much of a key's digest the roster carries to every daemon: 128 bits.
	shortDigest = 32
)

var errNotBegun = api.Errorf(api.NotReady, "trust has not begun: give every keeper the file zerokeeper.join of `zeroctl trust init`")

// proved returns the identity in a caller's certificate. Package access has already refused callers without one.
func proved(caller wire.Principal) (api.Identity, error) {
	if caller.Identity == nil {
		return api.Identity{}, api.Errorf(api.PlainRefused, "this request needs a certificate")
	}
	return *caller.Identity, nil
}

// renew records what the caller has proved, and only then hands out what it lacks.
func (r *Rotator) renew(ctx context.Context, c *rpc.Request[api.RenewRequest]) (api.RenewAnswer, error) {
	caller, err := proved(c.Caller)
	if err != nil {
		return api.RenewAnswer{}, err
	}
	if err := r.env.Leads(); err != nil {
		return api.RenewAnswer{}, err
	}
	proof, err := r.env.Trust.Verify(caller, c.Body)
	if err != nil {
		return api.RenewAnswer{}, err
	}
	confirm := &fsm.ConfirmKey{Credential: propose.Credential(proof.Identity)}
	seen := &confirm.Credential
	seen.Issuer = proof.Issuer
	if proof.Generation > 0 {
		seen.Generation, seen.Digest = proof.Generation, proof.Digest[:shortDigest]
	}
	if len(c.Body.Request) > 0 && !seen.Daemon() { // each new key is a new roster for every daemon
		return api.RenewAnswer{}, api.Errorf(api.Forbidden, "only daemons rotate keys: %s %s gets a new one with `zeroctl trust request`", seen.Role, seen.Name)
	}
	until := r.env.Now().Add(trust.Lifetime)
	answer, unsigned := r.env.Trust.Answer(proof, until)
	switch {
	case seen.Daemon():
		seen.Ends = stamp(proof.Expires)
	case len(answer.Certificates) > 0 && !proof.Expires.IsZero(): // the row must last as long as any certificate, so that it can be revoked
		seen.Expires = stamp(until)
	default:
		seen.Expires = stamp(proof.Expires)
	}
	if !confirm.Recorded(r.env.Store.State()) {
		header := r.header()
		header.Cause = fsm.Cause{Kind: fsm.EventRoutine, Role: caller.Role, Name: caller.Name, Proved: true, Request: api.TrustRenew}
		if c.Caller.Remote != nil {
			header.Cause.From = c.Caller.Remote.String()
		}
		if _, err := feature.Refused(r.env.Store.Propose(ctx, header, confirm)); err != nil {
			return api.RenewAnswer{}, err
		}
	}
	if seen.Daemon() && !seen.Lapses { // such names would pile up, and their certificates have no dates
		r.dates.report(seen, c.Caller.ID, proof)
	}
	r.noteProblem(seen.Key, c.Body.Problem)
	return answer, unsigned
}

// stamp converts a date to its stored form. A date outside the range of that form is stored as no date.
func stamp(t time.Time) int64 {
	if t.IsZero() || t.Year() > 2200 {
		return 0
	}
	return t.UnixNano()
}

func (r *Rotator) noteProblem(key, problem string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if problem == "" {
		delete(r.problems, key)
	} else {
		r.problems[key] = clip.Valid(problem, maxProblem)
	}
}

// ours refuses a rotation that the keepers cannot make.
func (r *Rotator) ours() error {
	if r.env.Trust.External() {
		return api.Errorf(api.Conflict, "the fleet uses an own PKI: replace its PEM files, which each daemon reads again by itself")
	}
	return r.env.Leads()
}

func (r *Rotator) rotateKeys(ctx context.Context, c *rpc.Request[api.RotateKeysRequest]) (api.RotationAnswer, error) {
	if err := r.ours(); err != nil {
		return api.RotationAnswer{}, err
	}
	if row := r.env.Store.State().Trust(); row != nil && len(row.Authorities) == 1 && r.env.Trust.Authority() == nil {
		return api.RotationAnswer{}, api.Errorf(api.Conflict, "the leader lacks the CA's key, and can sign no new one: see `zeroctl status`")
	}
	if _, err := r.env.Propose(ctx, c.Raw, &fsm.RotateKeys{Role: c.Body.Role, Name: c.Body.Name}); err != nil {
		return api.RotationAnswer{}, err
	}
	return r.view(r.env.Store.State())
}

// rotateCA stores the key before the roster trusts the CA, so that a trusted CA's key is always on a keeper's disk.
func (r *Rotator) rotateCA(ctx context.Context, c *rpc.Request[api.RotateCARequest]) (api.RotationAnswer, error) {
	caller, err := proved(c.Caller)
	if err != nil {
		return api.RotationAnswer{}, err
	}
	if err := r.ours(); err != nil {
		return api.RotationAnswer{}, err
	}
	a, err := trust.ParseAuthority([]byte(c.Body.Authority))
	row := r.env.Store.State().Trust()
	switch {
	case err != nil:
		return api.RotationAnswer{}, api.Errorf(api.BadRequest, "the new CA cannot be read: %v", err)
	case row == nil:
		return api.RotationAnswer{}, errNotBegun
	case a.Fleet() != row.Fleet:
		return api.RotationAnswer{}, api.Errorf(api.BadRequest, "the new CA is of the fleet %s, and this is %s", a.Fleet(), row.Fleet)
	}
	if err := r.env.Trust.SetAuthority(a); err != nil {
		return api.RotationAnswer{}, fmt.Errorf("keeper %s cannot store the new CA's key, and the old CA stays: %w", r.env.Name(), err)
	}
	if _, err := r.env.Propose(ctx, c.Raw, &fsm.AddAuthority{Certificate: a.Certificate(), Caller: propose.Credential(caller)}); err != nil {
		return api.RotationAnswer{}, err
	}
	return r.view(r.env.Store.State())
}

func (r *Rotator) rotation(ctx context.Context, c *rpc.Request[struct{}]) (api.RotationAnswer, error) {
	state, err := feature.Read(ctx, r.env, c)
	if err != nil {
		return api.RotationAnswer{}, err
	}
	return r.view(state)
}

func (r *Rotator) view(state *fsm.State) (api.RotationAnswer, error) {
	row := state.Trust()
	if row == nil {
		return api.RotationAnswer{}, errNotBegun
	}
	answer := api.RotationAnswer{
		Fleet: row.Fleet, Signs: r.env.Trust.AuthorityOf(signer(row)) != nil,
		OldKeys: r.stragglers(state, func(c *fsm.Credential) bool { return c.Due != 0 }), OldCA: r.withOldCA(state),
	}
	authorities := row.Authorities
	if r.env.Trust.External() {
		authorities, answer.External = r.env.Trust.Roster().Authorities, true
	}
	for _, der := range authorities {
		answer.Authorities = append(answer.Authorities, trust.Hash(der))
	}
	return answer, nil
}
