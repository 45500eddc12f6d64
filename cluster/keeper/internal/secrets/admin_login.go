package secrets

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	maxAdminLogins = 12
	// adminEvery is how soon the keepers learn a password that a DBA has changed.
	adminEvery = 10 * time.Minute
	adminRetry = 30 * time.Second
)

// socketRoot is the administrator of a packaged server, which needs no secret.
var socketRoot = api.AdminLogin{User: "root"}

// sharesAdmin reports whether an agent takes part. Containers share root's password already, and one that is kept by hand
// stays on its host.
func (s *Store) sharesAdmin(address string) bool {
	beat, fresh := s.env.Agents.Beat(address)
	return fresh && beat.Passwords.Source == api.PasswordsBySetup && beat.MySQL.Status == 1 && s.env.Trust.Mode() == api.TrustClosed
}

// shareAdmins looks after the administrator's login of each server that starts, because a clone has that of its donor.
func (s *Store) shareAdmins(ctx context.Context) {
	attempts := map[string]attempt{}
	for wait.Tick(ctx, roundEvery) {
		_, groups := scope(s.env.Store.State())
		for _, g := range groups {
			for _, address := range g.Datasources {
				beat, _ := s.env.Agents.Beat(address)
				last, pause := attempts[address], adminEvery
				if last.err != nil {
					pause = adminRetry
				}
				if !s.sharesAdmin(address) || last.life == lifeOf(beat) && time.Since(last.at) < pause {
					continue
				}
				err := s.shareAdmin(ctx, g, address)
				if err != nil && last.err == nil && ctx.Err() == nil {
					s.env.Log.Warn("no administrator's login of the group works on a server", "datasource", address, "error", err)
				}
				attempts[address] = attempt{lifeOf(beat), err, time.Now()}
			}
		}
	}
}

// shareAdmin stores the login that works on a server. Only an agent that has none gets those of its group.
func (s *Store) shareAdmin(ctx context.Context, g *fsm.HostGroup, address string) error {
	ctx, cancel := context.WithTimeout(ctx, orderTimeout)
	defer cancel()
	if s.learnAdmin(ctx, g, address) == nil {
		return nil
	}
	var unasked error
	for _, other := range g.Datasources {
		if other != address && s.sharesAdmin(other) {
			unasked = errors.Join(unasked, s.learnAdmin(ctx, g, other))
		}
	}
	var known api.AdminLogins
	if err := s.readJSON(s.env.Store.State(), g.Name+api.AdminSecretSuffix, &known); err != nil {
		return err
	}
	known.Logins = append(known.Logins, socketRoot)
	if err := s.env.Agents.Order(ctx, address, api.FindAdminLogin, known, new(api.AdminLogin)); err != nil {
		return errors.Join(err, unasked)
	}
	return nil
}

func (s *Store) learnAdmin(ctx context.Context, g *fsm.HostGroup, address string) error {
	var login api.AdminLogin
	if err := s.env.Agents.Order(ctx, address, api.FindAdminLogin, api.AdminLogins{}, &login); err != nil {
		return err
	}
	if login.User == "" || login == socketRoot {
		return nil
	}
	state, name := s.env.Store.State(), g.Name+api.AdminSecretSuffix
	var known api.AdminLogins
	if err := s.readJSON(state, name, &known); err != nil || slices.Contains(known.Logins, login) {
		return err
	}
	known.Logins = slices.Insert(known.Logins[:min(len(known.Logins), maxAdminLogins-1)], 0, login)
	return s.replaceJSON(ctx, state, name, known)
}

// orderAsAdmin sends an order for which the agent logs in as the administrator, whose password may have changed a moment ago.
func (s *Store) orderAsAdmin(ctx context.Context, g *fsm.HostGroup, address, name string, body, answer any) error {
	if s.sharesAdmin(address) {
		_ = s.shareAdmin(ctx, g, address) // the order reports a refused login
	}
	return s.env.Agents.Order(ctx, address, name, body, answer)
}
