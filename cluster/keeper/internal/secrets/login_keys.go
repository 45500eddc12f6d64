package secrets

import (
	"context"
	"crypto/rand"
	"errors"
	"strings"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/accounts"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	keysEvery = time.Second
	// keysRetry follows a failure, such as that of a server without an RSA key.
	keysRetry = 10 * time.Second
	// proxiesFirst lets the proxies fetch a new check key before the servers ask for it.
	proxiesFirst = 5 * time.Second
)

// shareLoginKeys keeps the keys that logins of the servers' own accounts need.
func (s *Store) shareLoginKeys(ctx context.Context) {
	failed := map[string]time.Time{}
	for wait.Tick(ctx, keysEvery) {
		state := s.env.Store.State()
		if fsm.Suspended(state) || s.env.Trust.Authority() == nil || s.env.Trust.Mode() != api.TrustClosed {
			continue
		}
		for _, g := range state.Groups() {
			if g.Removed || g.IsFrozen() || !g.Settings.ServerAccounts || time.Since(failed[g.Name]) < keysRetry {
				continue
			}
			limited, cancel := context.WithTimeout(ctx, orderTimeout)
			err := errors.Join(s.shareCheckKey(limited, state, g), s.adoptPasswordKey(limited, state, g))
			cancel()
			if err != nil && failed[g.Name].IsZero() && ctx.Err() == nil {
				s.env.Log.Warn("the keys of logins are not shared yet", "group", g.Name, "error", err)
			}
			delete(failed, g.Name)
			if err != nil {
				failed[g.Name] = time.Now()
			}
		}
	}
}

// CheckKeyDue reports whether the login procedures of a group's servers must ask for its check key. Until then the agents keep
// the procedures without a key, so that a server which had none admits its accounts at once.
func (s *Store) CheckKeyDue(state *fsm.State, g *fsm.HostGroup) bool {
	row := fsm.SecretNamed(state, g.Name+api.CheckKeySuffix)
	return g.Settings.Edition >= accounts.CheckKeyEdition && row != nil && s.env.Now().Sub(time.Unix(0, row.Created)).Abs() >= proxiesFirst
}

func (s *Store) shareCheckKey(ctx context.Context, state *fsm.State, g *fsm.HostGroup) (failures error) {
	row := fsm.SecretNamed(state, g.Name+api.CheckKeySuffix)
	switch {
	case g.Settings.Edition < accounts.CheckKeyEdition:
		return nil
	case row == nil:
		return s.put(ctx, fsm.Secret{Name: g.Name + api.CheckKeySuffix, Cluster: g.Cluster}, rand.Text())
	case !s.CheckKeyDue(state, g):
		return nil
	}
	key, err := s.Unseal(row)
	if err != nil {
		return err
	}
	for _, address := range g.Datasources {
		if beat, fresh := s.env.Agents.Beat(address); fresh && beat.CheckKeyID != "" && beat.CheckKeyID != accounts.CheckKey(key).ID() {
			failures = errors.Join(failures, s.env.Agents.Order(ctx, address, api.ShareLoginKeys, api.LoginKeys{Check: key}, new(api.LoginKeys)))
		}
	}
	return failures
}

// adoptPasswordKey stores the RSA key of MySQL's primary once, because clients may have its public key in a file.
func (s *Store) adoptPasswordKey(ctx context.Context, state *fsm.State, g *fsm.HostGroup) error {
	name, primary := g.Name+api.PasswordKeySuffix, g.Primary()
	beat, fresh := s.env.Agents.Beat(primary)
	if g.Flavor != api.FlavorMySQL || fsm.SecretNamed(state, name) != nil || !fresh || beat.CheckKeyID == "" || beat.MySQL.Status != 1 {
		return nil
	}
	var answer api.LoginKeys
	if err := s.env.Agents.Order(ctx, primary, api.ShareLoginKeys, api.LoginKeys{WantPassword: true}, &answer); err != nil {
		return err
	}
	if _, err := accounts.ParsePasswordKey(answer.Password); err != nil || len(answer.Password) > maxValue {
		return api.Errorf(api.BadRequest, "the agent of %s has sent no RSA key of at most %d bytes", primary, maxValue)
	}
	return s.put(ctx, fsm.Secret{Name: name, Cluster: g.Cluster}, answer.Password)
}

// isCheckKey reports whether a secret is the check key of a host group.
func isCheckKey(state *fsm.State, secret string) bool {
	group, is := strings.CutSuffix(secret, api.CheckKeySuffix)
	return is && state.Group(group) != nil
}
