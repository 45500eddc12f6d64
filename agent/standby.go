package agent

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/zerokeeper/zero/agent/internal/convert"
	"github.com/zerokeeper/zero/agent/internal/health"
	"github.com/zerokeeper/zero/agent/internal/standby"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/site"
	"github.com/zerokeeper/zero/transport/wire"
)

// standbyDriver is [mysql.Standby].
type standbyDriver interface {
	standby.Database
	Lead(ctx context.Context, may mysql.Permit) (mysql.Promoted, error)
}

// standbyOf returns nil for a database that cannot lead a standby.
func standbyOf(db Database) standbyDriver {
	if own, ok := db.(*mysql.Server); ok {
		return mysql.StandbyOf(own)
	}
	driver, _ := part[standbyDriver](db, nil)
	return driver
}

func (a *Agent) wireStandby(now func() time.Time) {
	a.standby = standby.Open(standby.Config{
		Dir: a.cfg.DataDir, Database: a.channelDatabase(), Permit: a.permit, Recheck: a.server.Recheck, Now: now, Log: a.log,
		Lost:      func() string { return a.upstream.Lost() },
		Answers:   func() bool { return a.upstream.Answers() },
		Untrusted: func() error { return a.upstream.Untrusted() },
	})
}

// promote is the only way by which the server becomes the primary. It returns the change of the cached state. The caller holds
// the role lock, and role is in the memory once may has been awaited.
func (a *Agent) promote(ctx context.Context, role api.SiteRole, may mysql.Permit) (func(*mysql.State), error) {
	if role.Writes() {
		_, err := a.db.Promote(ctx, a.toWrite(may))
		return health.Promoted, err
	}
	db := standbyOf(a.cfg.Database)
	if db == nil {
		return nil, fmt.Errorf("%s as the primary of a %s site: %w", a.db.Address(), role.Role, errors.ErrUnsupported)
	}
	a.standby.Begin()
	_, err := db.Lead(ctx, may)
	return health.Leading, err
}

// mainSitePermit is a permit that holds only while the group writes. Whatever makes the server writable, or logs a transaction,
// needs one (R48, R49).
type mainSitePermit struct {
	mysql.Permit
	role func() api.SiteRole
}

func (a *Agent) toWrite(may mysql.Permit) mysql.Permit { return mainSitePermit{may, a.siteRole} }

// siteRole returns the stored role, unless a grant that is not stored yet forbids writes. A promotion raises the epoch, so its
// order overrules the grants before it.
func (a *Agent) siteRole() api.SiteRole {
	stored, granted := a.memory.Get().Site, a.lease.Site()
	if !granted.Writes() && granted.Epoch >= stored.Epoch {
		return granted
	}
	return stored
}

func (p mainSitePermit) Holds() error {
	if err := p.Permit.Holds(); err != nil {
		return err
	}
	return refuseWrites(p.role())
}

func (p mainSitePermit) Await(ctx context.Context) error {
	if err := p.Permit.Await(ctx); err != nil {
		return err
	}
	return refuseWrites(p.role())
}

func refuseWrites(role api.SiteRole) error {
	if role.Writes() {
		return nil
	}
	return api.Errorf(api.TaskRefused, "this is a %s site, which writes nothing of its own: do that at the main site", role.Role)
}

// setSource stores the group's source. The reconcile loop applies it.
func (a *Agent) setSource(_ context.Context, _ *wire.Request, order site.SourceOrder) (none struct{}, _ error) {
	if group := a.memory.Get().HostGroup; group != "" && group != order.HostGroup {
		return none, api.Errorf(api.IdentityMismatch, "%s belongs to host group %s, not %s", a.db.Address(), group, order.HostGroup)
	}
	for _, address := range order.Source.Addresses {
		if _, err := convert.Source(api.Datasource{Address: address}); err != nil {
			return none, err
		}
	}
	defer a.contact.Hurry()
	return none, a.standby.Store(order)
}

// siteReport is nil if the database cannot lead a standby, so that the keepers take the agent for one that knows no sites.
func (a *Agent) siteReport(now health.Status) *api.SiteReport {
	if standbyOf(a.cfg.Database) == nil {
		return nil
	}
	report := a.standby.Report(now.Memory.Site, now.State)
	report.Seen = a.upstream.Seen()
	if lost := a.upstream.Lost(); lost != "" && report.Following {
		report.Problem, report.Broken, report.Diverged = lost, true, a.upstream.Diverged()
	}
	return report
}
