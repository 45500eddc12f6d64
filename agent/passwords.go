package agent

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/zerokeeper/zero/agent/internal/convert"
	"github.com/zerokeeper/zero/agent/internal/passwordrotation"
	"github.com/zerokeeper/zero/agent/internal/replication"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	reconnectWithin = 5 * time.Second
	reconnectLook   = 20 * time.Millisecond
)

// OwnPasswords says where an agent has the passwords of zero's accounts.
type OwnPasswords struct {
	Source api.PasswordSource
	// InUse returns the passwords with which the agent logs in now.
	InUse func() (agent, replication string, err error)
	// Replace rewrites their files. If it is nil, the data directory gets them: see Files.RotatedPasswords.
	Replace func(agent, replication string) error
	// Package, if not nil, returns the password that this host has for debian-sys-maint, or "". The server's account keeps it.
	Package func() (string, error)
}

// ServePasswords lets the keepers rotate those passwords, and find the administrator's login of a cloned server. Call it before
// the link to the keepers starts.
func ServePasswords(a *Agent, db *mysql.Server, dba mysql.DBA, own OwnPasswords) {
	h := &passwordrotation.Host{
		Dir: a.cfg.DataDir, Source: own.Source, InUse: own.InUse, Replace: own.Replace,
		Alter: func(ctx context.Context, order api.PasswordOrder) error {
			return a.ownAccounts.Change(ctx, func() error { return dba.SetPasswords(ctx, db, order) })
		},
		Reconnect: func(ctx context.Context) error { return a.reconnect(ctx, mysql.AccountsOf(db)) },
	}
	if err := h.Open(); err != nil {
		a.cfg.Logger.Warn("the rotated passwords are unknown until a keeper sends them", "error", err)
	}
	a.passwords = h
	if own.Package != nil {
		login := &passwordrotation.PackageLogin{Database: db, DBA: dba, Password: own.Package, Scene: a.packageScene, Log: a.log}
		a.loops = append(a.loops, login.Run)
	}
	if !own.Source.Managed() {
		return
	}
	Serve(a, api.SetPasswords, func(ctx context.Context, order api.PasswordOrder) error {
		defer a.contact.Hurry()
		return convert.Error(h.Obey(ctx, order))
	}, "step")
	Answer(a, api.FindAdminLogin, func(ctx context.Context, offered api.AdminLogins) (api.AdminLogin, error) {
		ctx, cancel := context.WithTimeout(ctx, a.cfg.RoleTimeout)
		defer cancel()
		login, err := passwordrotation.FindAdmin(ctx, a.cfg.DataDir, db, dba, offered.Logins)
		return login, convert.Error(err)
	})
}

func (a *Agent) packageScene() (away, replacing bool) {
	now := a.server.Status()
	handsOff := slices.ContainsFunc(a.contact.Grants(), func(g api.Grant) bool { return g.Apart == api.ApartHandsOff })
	return handsOff || !now.State.Reachable, now.Clone.Suspended
}

// reconnect has the reconcile loop give a receiving replica the agent's replication password. Any other server gets it when
// it follows, or when its source refuses it.
func (a *Agent) reconnect(ctx context.Context, accounts mysql.Accounts) error {
	s, err := a.server.Probe(ctx)
	if err != nil {
		return err
	}
	grants := a.contact.Last().Grants
	unrecorded := slices.ContainsFunc(grants, func(g api.Grant) bool { return replication.Unrecorded(g, a.db.Address()) })
	switch r := s.Replication; {
	case r == nil || !r.Receiving() && !connectsToPrimary(r, grants):
		return nil
	case r.SQLDelay > 0 && !unrecorded: // it would have to apply its relay log early
		return nil
	case slices.ContainsFunc(grants, func(g api.Grant) bool { return g.Apart == api.ApartHandsOff }):
		return errors.New("it is in maintenance mode, and must connect to its source again: end maintenance mode")
	case !r.Receiving(): // it may get in with the old password, and would keep that
		return errors.New("it is connecting to its source, and connects again with the new password after that")
	case r.SQLDelay == 0 && r.SecondsBehind > 1: // it would acknowledge nothing while it applies the rest
		return errors.New("it lags, and connects to its source again once it has caught up")
	}
	pending := accounts.StaleSourceLogin()
	pending.Store(true)
	defer pending.Store(false)
	if _, err := a.server.Probe(ctx); err != nil {
		return err
	}
	a.reconciler.Wake()
	ctx, cancel := context.WithTimeout(ctx, reconnectWithin)
	defer cancel()
	for pending.Load() {
		if !wait.Sleep(ctx, reconnectLook) {
			return errors.New("it has not connected to its source with the new password yet: see `zeroctl status`")
		}
	}
	a.awaitEvents(ctx)
	return nil
}

// connectsToPrimary reports whether a replica's IO thread is on its way to its group's primary.
func connectsToPrimary(r *mysql.Replication, grants []api.Grant) bool {
	connecting := r.ReceiverRuns() && !r.Receiving()
	return connecting && slices.ContainsFunc(grants, func(g api.Grant) bool { return g.Primary.Address == r.Source() })
}

// awaitEvents returns once the source sends transactions or is idle, or when ctx ends. A source first searches its binary log
// for a replica that has connected, and meanwhile the other replicas must acknowledge.
func (a *Agent) awaitEvents(ctx context.Context) {
	var last *mysql.Replication
	for wait.Sleep(ctx, reconnectLook) {
		s, err := a.server.Probe(ctx)
		now := s.Replication
		if err != nil || now == nil {
			continue
		}
		if last != nil {
			idle := now.Heartbeats > last.Heartbeats && now.ReadSourcePos == last.ReadSourcePos
			if idle || now.GtidIOPos != last.GtidIOPos {
				return
			}
		}
		last = now
	}
}

// RotatedPasswords returns the passwords that replace those of read-only files. Both are empty before the first rotation.
func (f Files) RotatedPasswords() (agent, replication string, _ error) {
	stored, err := passwordrotation.Read(string(f))
	return stored.Agent, stored.Replication, err
}
