package roster

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

const (
	// keptExpired is how many expired keys of a name stay while peers still accept them, so that the name's revocation covers them.
	keptExpired = 16
	// forgetAtOnce bounds one ForgetKeys. That many old keys are also worth raising the feature level, which an upgrade alone must not do.
	forgetAtOnce = 256
)

// succession returns the unrevoked keys of each name of an own PKI, with the key in use first. A daemon follows the roster with that key.
// For other callers, and for a daemon that this leader has not heard, the newest key counts.
func (r *Registrar) succession(state *fsm.State) (lines [][]*fsm.Credential) {
	if !r.env.Trust.External() {
		return nil
	}
	byName := map[[4]string][]*fsm.Credential{}
	for _, c := range state.Credentials() {
		if owner := [4]string{c.Role, c.Cluster, c.Name, c.Member}; c.Revoked == 0 { // keepers may share a certificate's name
			byName[owner] = append(byName[owner], c)
		}
	}
	r.inTerm(func(t *leading) {
		for _, keys := range byName {
			slices.SortStableFunc(keys, func(a, b *fsm.Credential) int {
				return cmp.Or(t.confirmed[b.Key].at.Compare(t.confirmed[a.Key].at), cmp.Compare(b.Since, a.Since))
			})
			lines = append(lines, keys)
		}
	})
	return lines
}

// replaced returns the keys of an own PKI whose daemons have gone on to others.
func (r *Registrar) replaced(state *fsm.State) map[string]bool {
	old := map[string]bool{}
	for _, keys := range r.succession(state) {
		for _, c := range keys[1:] {
			old[c.Key] = c.Daemon()
		}
	}
	return old
}

// forget drops the replaced keys that have expired, so that daily renewals cannot fill the roster. A key that calls again is recorded again.
func (r *Registrar) forget(ctx context.Context) error {
	state, now, kept := r.env.Store.State(), r.now(), keptExpired
	if r.env.Trust.StrictExpiry() {
		kept = 0
	}
	var keys []string
	lines := r.succession(state)
	r.inTerm(func(t *leading) {
		for _, line := range lines {
			expired := slices.DeleteFunc(line[1:], func(c *fsm.Credential) bool {
				ends := cmp.Or(c.Ends, c.Expires)
				return ends == 0 || ends > now || c.Generation > 0 || c.Due != 0 || time.Since(t.confirmed[c.Key].at) < 2*pollTime
			})
			for _, c := range expired[min(kept, len(expired)):] {
				keys = append(keys, c.Key)
			}
		}
	})
	if len(keys) == 0 || state.FeatureLevel() < fsm.ForgetLevel && len(keys) < forgetAtOnce {
		return nil
	}
	keys = head(keys, forgetAtOnce)
	if err := r.propose(ctx, &fsm.ForgetKeys{Keys: keys}); errors.Is(err, api.ErrUpgradeFirst) {
		return nil
	} else if err != nil {
		return err
	}
	r.inTerm(func(t *leading) {
		for _, key := range keys {
			delete(t.confirmed, key)
		}
	})
	return nil
}
