package users

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/configs"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/lookup"
	"github.com/zerokeeper/zero/cli/internal/confedit"
	"github.com/zerokeeper/zero/cli/internal/proxysecrets"
	"github.com/zerokeeper/zero/cli/internal/view"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/conf"
	"github.com/zerokeeper/zero/transport/site"
)

// OfSite edits the users of a host group for "zeroctl site". Each method can be repeated.
type OfSite struct {
	a     *app.App
	group api.Group
}

// AtSite returns the users of a group, in the role that g shows.
func AtSite(a *app.App, g api.Group) OfSite { return OfSite{a, g} }

func (s OfSite) editor(name string) *editor {
	u := &editor{Editor: configs.Editor{App: s.a, Yes: true}, name: name, group: s.group.Name}
	u.Cluster = s.group.Cluster
	return u
}

// reader is the user with which the other site follows this one.
func (s OfSite) reader() string { return site.User(s.group.Name) }

func (s OfSite) paired() bool { return s.group.Site != nil && len(s.group.Site.Keepers) > 0 }

// Survey says what a copy means for the logins.
func (s OfSite) Survey(ctx context.Context) (warnings []string, _ error) {
	_, c, err := s.editor("").Live(ctx)
	if err != nil {
		return nil, err
	}
	if !s.serversCheck(c) {
		return []string{"This group lacks server_accounts, so each application needs `zeroctl user add NAME --existing` here, with its password at the source."}, nil
	}
	var names []string
	for _, user := range s.withPassword(c) {
		names = append(names, user.Name)
	}
	if len(names) > 0 && s.group.Site == nil {
		warnings = append(warnings, "The accounts become those of the source. These users then log in only with their passwords there: "+strings.Join(names, ", ")+".")
	}
	return warnings, nil
}

func (s OfSite) serversCheck(c *conf.Config) bool {
	g, ok := c.HostGroup(s.group.Name)
	return ok && g.ServerAccounts
}

// withPassword lists the applications' users that "user add" has given the password of their accounts.
func (s OfSite) withPassword(c *conf.Config) (list []conf.User) {
	for _, user := range c.Users {
		_, carried := proxysecrets.NameIn(string(user.Password))
		plain := !user.Mapped && !user.Listed && !user.PasswordHashed
		if user.HostGroup == s.group.Name && user.Name != s.reader() && carried && plain {
			list = append(list, user)
		}
	}
	return list
}

// CreateReader creates the reader's secret, account and user at a main site.
func (s OfSite) CreateReader(ctx context.Context) error {
	if !view.Writes(s.group) {
		return api.Errorf(api.NotWritable, "host group %s is a standby or frozen here, and only a main site can invite: see `zeroctl site show %[1]s`", s.group.Name)
	}
	secret := api.Secret{Name: site.PasswordSecret(s.group.Name), Cluster: s.group.Cluster}
	if err := s.a.Conn.Write(ctx, 0, api.SecretCreate, secret, &secret); err != nil {
		return fmt.Errorf("store the password of %s: %w", s.reader(), err)
	}
	if _, err := s.editor(s.reader()).change(ctx, api.AccountRequest{Action: api.AccountCreate, Host: "%", Password: secret.Value}); err != nil {
		return fmt.Errorf("create the account %s, for which the primary needs an agent that knows sites: %w", s.reader(), err)
	}
	return s.addReader(ctx)
}

func (s OfSite) addReader(ctx context.Context) error {
	edit := confedit.AddFeedUser(s.reader(), s.group.Name, proxysecrets.Ref(site.PasswordSecret(s.group.Name)))
	_, err := s.editor(s.reader()).Apply(ctx, "site: add user "+s.reader(), edit)
	return err
}

// DropReader undoes CreateReader, unless the group has a second site. The secret goes last, and so marks unfinished work.
func (s OfSite) DropReader(ctx context.Context) error {
	if s.paired() {
		return nil
	}
	u, secret := s.editor(s.reader()), api.SecretRequest{Name: site.PasswordSecret(s.group.Name)}
	if err := s.a.Conn.Read(ctx, api.SecretGet, secret, new(api.Secret)); err != nil {
		if exit.APICode(err) == api.KeyMissing {
			return nil
		}
		return err
	}
	_, c, err := u.Live(ctx)
	if err != nil {
		return err
	}
	if reader, known := c.User(s.reader()); known && reader.HostGroup == s.group.Name {
		if _, err := u.Apply(ctx, "site forget "+s.group.Name, confedit.RemoveUser(s.reader())); err != nil {
			return err
		}
	}
	if view.Writes(s.group) {
		if _, err := u.change(ctx, api.AccountRequest{Action: api.AccountDrop}); err != nil {
			return fmt.Errorf("drop the account %s: %w", s.reader(), err)
		}
	}
	return s.a.Conn.Write(ctx, 0, api.SecretDelete, secret, nil)
}

// Admit lets the accounts that came with the source's data log in. A configured password wins over the account's, so one that the
// primary refuses is removed. The entry keeps its other keys, and keeps "containers apply" from setting the account's password.
func (s OfSite) Admit(ctx context.Context) error {
	if s.paired() {
		if err := s.addReader(ctx); err != nil {
			return err
		}
	}
	_, c, err := s.editor("").Live(ctx)
	if err != nil || !s.serversCheck(c) {
		return err
	}
	for _, user := range s.withPassword(c) {
		u := s.editor(user.Name)
		password, err := u.stored(ctx, user.Password)
		if err != nil {
			return err
		}
		login := u.logIn(ctx, c, &user, password)
		if login.works() < 0 && user.Networks != "" { // the proxies may refuse only this host, so the primary decides
			direct := proxyLogin{Address: s.group.Primary}
			u.try(ctx, &direct, password)
			login.Proxies = append(login.Proxies, direct)
		}
		switch {
		case login.refused():
			if _, err := u.Apply(ctx, "site: the servers check the password of "+user.Name, confedit.RemovePasswords(user.Name)); err != nil {
				return err
			}
			s.a.Printer.Note("User %s now logs in with its password at the source, if it has an account there.", user.Name)
		case login.works() < 0:
			s.a.Printer.Warn("user %s keeps its configured password, and `zeroctl status` shows whether the primary takes it: %v", user.Name, login.err)
		}
	}
	return nil
}

// Grant gives the users' accounts what "user add" could not while the group followed a server outside zero.
func (s OfSite) Grant(ctx context.Context) (failures error) {
	_, c, err := s.editor("").Live(ctx)
	if err != nil {
		return err
	}
	for _, user := range c.Users {
		if user.HostGroup != s.group.Name || user.Name == s.reader() || user.Mapped {
			continue
		}
		u := s.editor(user.Name)
		_, err := u.change(ctx, api.AccountRequest{Action: api.AccountGrant})
		if err == nil && user.Replay {
			err = u.createMarkers(ctx, user)
		}
		if err != nil && exit.APICode(err) != api.KeyMissing { // the source had no such account
			failures = errors.Join(failures, fmt.Errorf("user %s: %w", user.Name, err))
		}
	}
	return failures
}

// readRole notes whether the accounts of the user's group are those of another site (R49), or go to one.
func (u *editor) readRole(ctx context.Context) error {
	g, err := lookup.Group(ctx, u.App, u.group)
	u.standby = !view.Writes(g)
	u.followed = !u.standby && AtSite(u.App, g).paired()
	return err
}

// needMain refuses a command that would change an account at a standby, before it has changed the configuration.
func (u *editor) needMain(ctx context.Context, instead string) error {
	if err := u.readRole(ctx); err != nil || !u.standby {
		return err
	}
	return u.notMain(instead)
}

func (u *editor) notMain(instead string) error {
	return api.Errorf(api.NotWritable, "host group %s takes no writes at this site, and gets its accounts from its source: change the account there; here, %s", u.group, instead)
}

// standbyLacks is a sentence about the keys of a user that do not reach a second site, or "". It begins with a space.
func (u *editor) standbyLacks(user conf.User) string {
	hasKeys := u.replay || u.readBinlog || user.Replay || user.ReadBinlog || user.Networks != "" || user.RequireTLS || user.ReadSplit
	if !u.followed || !hasKeys {
		return ""
	}
	return " The standby gets the account by itself. Below defaults version 4, it gets the user's options when you run `zeroctl site follow " + user.HostGroup + "` there."
}

// grantChecks lets the account call zero's checks. A standby gets that grant from its source.
func (u *editor) grantChecks(ctx context.Context) error {
	if u.standby {
		return nil
	}
	_, err := u.change(ctx, api.AccountRequest{Action: api.AccountGrant})
	return err
}
