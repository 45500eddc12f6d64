package roster

import (
	"bytes"
	"context"
	"slices"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/wait"
	"github.com/zerokeeper/zero/transport/wire"
)

const (
	pollTime    = 5 * time.Second // how long TrustSync waits for a change
	confirmTime = 3 * time.Second // how long an operator's command waits for the daemons
)

// confirmation is the roster that a daemon last reported to have.
type confirmation struct {
	version uint64 // 0 if its roster is none of this group's
	at      time.Time
}

func (r *Registrar) sync(ctx context.Context, c *rpc.Request[api.SyncRequest]) (api.SyncAnswer, error) {
	if err := r.env.Leads(); err != nil {
		return api.SyncAnswer{}, err
	}
	polling, cancel := context.WithTimeout(ctx, pollTime)
	defer cancel()
	held, caller := c.Body.Holds, r.credentialFrom(c.Caller)
	if r.awaitTrust(polling).row == nil {
		return api.SyncAnswer{}, r.env.Leads()
	}
	if r.lacks(held) {
		if err := r.takeBack(ctx, c.Caller, held); err != nil {
			return api.SyncAnswer{}, err
		}
	}
	if err := r.env.Trust.Check(*c.Caller.Identity); err != nil { // the merge may have revoked it
		return api.SyncAnswer{}, err
	}
	caller.Linked = caller.Daemon()
	if err := r.record(ctx, caller); err != nil {
		return api.SyncAnswer{}, err
	}
	v := r.refresh()
	r.inTerm(func(t *leading) {
		confirmed := confirmation{at: time.Now()}
		if held.Version < v.roster.Version || v.is(held) {
			confirmed.version = held.Version
		}
		t.confirmed[caller.Key] = confirmed
	})
	for v.is(held) && !r.resealed(v, held, caller.Role) {
		select {
		case <-v.outdated:
			v = r.view.Load()
		case <-polling.Done():
			return api.SyncAnswer{}, r.env.Leads()
		}
	}
	return api.SyncAnswer{Roster: &v.roster}, nil
}

// awaitTrust returns the current view, once trust has begun or ctx has ended.
func (r *Registrar) awaitTrust(ctx context.Context) *view {
	v := r.refresh()
	if v.row == nil {
		r.nudge()
		select {
		case <-v.outdated:
		case <-ctx.Done():
		}
	}
	return r.view.Load()
}

// is reports whether a daemon's roster claims to be this one.
func (v *view) is(held api.Roster) bool {
	return held.Seal != nil && held.Seal.Digest == v.roster.Seal.Digest
}

// resealed reports whether a daemon needs the same roster with this keeper's seal. Under strict expiry, restored keepers would
// not believe the seal of a certificate that has long been replaced. A keeper seals its own roster.
func (r *Registrar) resealed(v *view, held api.Roster, role string) bool {
	return r.env.Trust.StrictExpiry() && role != api.RoleKeeper && held.Seal.Signature != nil && !bytes.Equal(held.Seal.Signature, v.roster.Seal.Signature)
}

// lacks reports whether a stored roster has something that the keepers have forgotten.
func (r *Registrar) lacks(held api.Roster) bool {
	v := r.refresh()
	switch {
	case held.Version == 0 || held.Fleet != v.row.Fleet || len(held.Authorities) == 0 || v.is(held):
		return false
	case held.Version >= v.row.Version || held.Began < v.row.Began:
		return true
	case !r.env.Trust.External() && !slices.ContainsFunc(v.row.Authorities, func(ca []byte) bool { return bytes.Equal(ca, held.Authorities[0]) }):
		return false // its revocations may have ended with a retired CA
	}
	return slices.ContainsFunc(held.Revoked, func(key string) bool {
		_, revoked := slices.BinarySearch(v.roster.Revoked, key)
		return !revoked
	})
}

// takeBack merges a caller's roster if a keeper has signed it. An unsigned roster is ignored, unless its version is above the
// keepers'. That is an error, because the caller would never accept the keepers' roster.
func (r *Registrar) takeBack(ctx context.Context, caller wire.Principal, held api.Roster) error {
	err := r.env.Trust.CheckSeal(held)
	if err == nil {
		return r.merge(ctx, held, describe(*caller.Identity))
	}
	r.refusals.Log(api.TrustSync, caller, err)
	if own := r.refresh().row.Version; held.Version > own {
		return api.Errorf(api.Conflict, "the keepers have version %d of the certificate list, and do not trust this daemon's version %d (%v): stop the daemon, "+
			"run its command `trust reset`, and give it a token made with --replace", own, held.Version, err)
	}
	return nil
}

// merge takes back a roster that a keeper of this fleet has made.
func (r *Registrar) merge(ctx context.Context, held api.Roster, from string) error {
	before := r.refresh().row
	command := &fsm.MergeTrust{Revoked: held.Revoked, Held: fsm.Trust{
		Fleet: held.Fleet, Version: held.Version, Began: held.Began, Mode: string(held.Mode), Authorities: held.Authorities, Plain: storedRule(held.Plain),
	}}
	if r.env.Trust.External() {
		command.Held.Authorities = before.Authorities
	}
	if err := r.propose(ctx, command); err != nil {
		return err
	}
	if now := r.refresh().row; now.Version != before.Version {
		r.env.Log.Warn("the keepers had forgotten a part of the certificate list, and took it back", "from", from, "held", held.Version, "version", now.Version)
	}
	return nil
}

// behind lists the linked daemons that have not confirmed the view. present says that one of them has asked recently,
// or may still be looking for a new leader.
func (r *Registrar) behind(state *fsm.State, v *view) (list []*fsm.Credential, present bool) {
	own, _ := r.env.Trust.Identity()
	replaced := r.replaced(state)
	daemons := slices.DeleteFunc(state.Credentials(), func(c *fsm.Credential) bool {
		return !c.Linked || c.Revoked != 0 || replaced[c.Key] || c.Key == own.Key || left(state, c)
	})
	r.inTerm(func(t *leading) {
		for _, c := range daemons {
			if confirmed := t.confirmed[c.Key]; confirmed.version < v.row.Version {
				list, present = append(list, c), present || time.Since(confirmed.at) < 2*pollTime || time.Since(t.since) < confirmTime
			}
		}
	})
	return list, present
}

// left reports whether a key belongs to a keeper that is no member any more.
func left(state *fsm.State, c *fsm.Credential) bool {
	return c.Member != "" && state.Member(c.Member) == nil
}

// spread waits briefly until the running daemons have the current roster, and describes the result.
func (r *Registrar) spread(ctx context.Context) api.ModeAnswer {
	ctx, cancel := context.WithTimeout(ctx, confirmTime)
	defer cancel()
	v := r.refresh()
	behind, present := r.behind(r.env.Store.State(), v)
	for present && wait.Sleep(ctx, followPause) {
		behind, present = r.behind(r.env.Store.State(), v)
	}
	answer := api.ModeAnswer{TrustSummary: summaryOf(v.row), Plain: v.roster.Plain}
	for _, c := range behind {
		answer.Behind = append(answer.Behind, c.Role+" "+c.Name)
	}
	slices.Sort(answer.Behind)
	return answer
}
