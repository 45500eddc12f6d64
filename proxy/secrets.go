package proxy

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/clip"
	"github.com/zerokeeper/zero/transport/conf"
	"github.com/zerokeeper/zero/transport/wait"
)

// secretsEvery is how often the password files are read.
const secretsEvery = 2 * time.Second

// secrets are the passwords and certificates that a configuration refers to.
type secrets struct {
	users             map[string]mysql.User    // those who may log in
	accounts          map[string]account       // of probes, by host group
	clientAddress     map[string]clientAddress // by host group
	keys              map[string]loginKeys     // by host group
	refusalAsDeadlock bool
	// unreadUsers and unreadGroups say why the latest reading failed, by name. A user who is not also
	// in users is locked out.
	unreadUsers, unreadGroups map[string]error
}

// readSecrets reads each secret on its own, so that one unreadable file affects only its user or host group.
func (p *Proxy) readSecrets(c *conf.Config) secrets {
	s := secrets{users: map[string]mysql.User{}, accounts: map[string]account{}, unreadUsers: map[string]error{}, unreadGroups: map[string]error{}}
	s.clientAddress, s.keys = map[string]clientAddress{}, map[string]loginKeys{}
	s.refusalAsDeadlock = c.Edition >= 3
	read := passwords{&p.cfg, map[conf.Ref]passwordTable{}}
	for i := range c.Users {
		if c.Users[i].ServerOwned {
			continue
		}
		if user, err := p.readUser(&c.Users[i], read); err != nil {
			s.unreadUsers[user.Name] = err
		} else {
			user.UnpinAfterRoutines = c.UnpinAfterRoutines
			s.users[user.Name] = user
		}
	}
	for i := range c.HostGroups {
		g := &c.HostGroups[i]
		s.clientAddress[g.Name], s.keys[g.Name] = p.clientAddressOf(c, g), p.readLoginKeys(c, g)
		password, err := p.readPassword(g.Password, "host group "+g.Name)
		encrypted, tlsErr := serversTLS(g)
		if err := errors.Join(err, tlsErr); err != nil {
			s.unreadGroups[g.Name] = err
		} else {
			s.accounts[g.Name] = account{user: g.User, password: password, tls: encrypted, byAuthority: g.TLSAuthority != ""}
		}
	}
	return s
}

func (p *Proxy) readUser(u *conf.User, read passwords) (user mysql.User, err error) {
	user = keysOf(u)
	err = read.fill(&user, u)
	if err == nil && u.Mapped {
		user.BackendUser = u.BackendUser
		user.BackendPassword, err = p.readPassword(u.BackendPassword, "backend user "+u.BackendUser)
	}
	return user, err
}

func (p *Proxy) readPassword(ref conf.Ref, owner string) (string, error) {
	s, err := ref.Resolve(p.cfg.ReadSecretFile, p.cfg.Getenv, p.cfg.Dev)
	if err != nil {
		return "", fmt.Errorf("password of %s: %w", owner, err)
	}
	return s.Reveal(), nil
}

// unusable returns why the secrets of next refuse that configuration, or nil. A host group needs its
// secrets. A user's unreadable password only locks that user out, unless the reference is new to a
// running configuration: a mistyped path must not lock out a working user.
func unusable(now, next *live) error {
	var errs []error
	for _, name := range slices.Sorted(maps.Keys(next.unreadGroups)) {
		errs = append(errs, next.unreadGroups[name])
	}
	for _, u := range next.conf.Users {
		why, unread := next.unreadUsers[u.Name]
		if !unread || now.conf == nil || len(errs) >= conf.MaxErrors {
			continue
		}
		if before, ok := now.configured(u.Name); !ok || !samePasswordSources(before, u) {
			errs = append(errs, why)
		}
	}
	return errors.Join(errs...)
}

// keepSecrets rereads the configuration's secrets until ctx ends, so that a changed password needs
// no push.
func (p *Proxy) keepSecrets(ctx context.Context) {
	checked := "" // the version at which the keepers were last asked for the keys of logins
	for wait.Tick(ctx, secretsEvery) {
		if now := p.live.Load(); now.ConfigID != checked && p.refetchLoginKeys(ctx, now) {
			checked = now.ConfigID
		}
		_ = p.renewSecrets() // logged when it begins, and reported in every heartbeat
	}
}

// renewSecrets applies the changed secrets, and returns why others are unreadable. A user keeps the
// previous password for one failed reading, because a file may be missing while it is replaced. A host
// group keeps its secrets for good.
func (p *Proxy) renewSecrets() error {
	p.applying.Lock()
	defer p.applying.Unlock()
	now := p.live.Load()
	if now.conf == nil {
		return nil
	}
	next := *now
	next.secrets = p.readSecrets(now.conf)
	var errs []error
	for name, why := range next.unreadUsers {
		if _, again := now.unreadUsers[name]; !again {
			next.users[name] = now.users[name]
		}
		errs = append(errs, why)
	}
	for name, why := range next.unreadGroups {
		next.accounts[name] = now.accounts[name]
		if _, again := now.unreadGroups[name]; !again {
			p.log.Warn("cannot reread a host group's password or CA: the previous one stays in use", "group", name, "error", why)
		}
		errs = append(errs, why)
	}
	sameError := func(a, b error) bool { return a.Error() == b.Error() }
	changed := !maps.Equal(next.users, now.users) || !maps.EqualFunc(next.accounts, now.accounts, account.same)
	if changed || !maps.Equal(next.keys, now.keys) || !maps.EqualFunc(next.unreadUsers, now.unreadUsers, sameError) || !maps.EqualFunc(next.unreadGroups, now.unreadGroups, sameError) {
		p.live.Store(&next)
		p.logLockouts(now, &next)
	}
	if changed {
		p.log.Info("passwords or certificates were changed, and are used from now on", "config", now.ConfigID)
	}
	return errors.Join(errs...)
}

// lockedOut returns why a configured user cannot log in, or nil.
func (s secrets) lockedOut(name string) error {
	if _, ok := s.users[name]; ok {
		return nil
	}
	return s.unreadUsers[name]
}

// logLockouts logs the users who are locked out in next, and were not before.
func (p *Proxy) logLockouts(before, next *live) {
	for _, name := range slices.Sorted(maps.Keys(next.unreadUsers)) {
		if why := next.lockedOut(name); why != nil && before.lockedOut(name) == nil {
			p.log.Warn("a user is locked out until its password can be read; its open sessions continue", "user", name, "error", why)
		}
	}
}

// withUnread adds a host group's unreadable secrets to the results of its test logins, which may be nil.
func (l *live) withUnread(hostGroup string, tried *api.UserLogins) *api.UserLogins {
	if len(l.unreadUsers)+len(l.unreadGroups) == 0 {
		return tried
	}
	var report api.UserLogins
	if tried != nil {
		report = *tried
	}
	if why := l.unreadGroups[hostGroup]; why != nil {
		report.Unread = clip.Head(why.Error(), maxLoginError)
	}
	report.Locked = map[string]string{}
	for _, u := range l.conf.Users {
		switch why := l.lockedOut(u.Name); {
		case why == nil || u.HostGroup != hostGroup:
		case len(report.Locked) < api.MaxRefused:
			report.Locked[u.Name] = clip.Head(why.Error(), maxLoginError)
		default:
			report.MoreLocked++
		}
	}
	if report.Unread == "" && len(report.Locked) == 0 {
		return tried
	}
	return &report
}

// same compares two accounts by value, because each reading of a CA creates a new tls.Config.
func (a account) same(b account) bool {
	if a.user != b.user || a.password != b.password || (a.tls == nil) != (b.tls == nil) {
		return false
	}
	return a.tls == nil || a.tls.RootCAs.Equal(b.tls.RootCAs)
}

// samePasswordSources reports whether two users' passwords are read from the same places, in the same way.
func samePasswordSources(a, b conf.User) bool {
	return a.Password == b.Password && a.BackendPassword == b.BackendPassword && a.SecondPassword == b.SecondPassword &&
		a.PasswordHashed == b.PasswordHashed && a.Listed == b.Listed
}
