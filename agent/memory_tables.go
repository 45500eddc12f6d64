package agent

import (
	"context"
	"time"

	"github.com/zerokeeper/zero/agent/internal/database"
	"github.com/zerokeeper/zero/agent/internal/memorytables"
	"github.com/zerokeeper/zero/agent/internal/standby"
	"github.com/zerokeeper/zero/agent/mysql"
)

// wireMemoryTables comes before the components that take a.db, because it wraps that.
func (a *Agent) wireMemoryTables() {
	db, own := a.cfg.Database.(*mysql.Server)
	if !own {
		return
	}
	tables := memorytables.Open(memorytables.Config{
		Server: (*database.Server)(db), Dir: a.cfg.DataDir, RoleLock: &a.roleLock, Alarms: a.alarms, Hurry: a.contact.Hurry, CanClone: a.cfg.CanClone, Log: a.log,
		State: func() mysql.State { return a.server.State() },
		Place: func() memorytables.Place {
			p := a.locator.Place()
			if !p.Fresh || p.Switching() || a.server.Status().Clone.Suspended {
				return memorytables.Place{}
			}
			return memorytables.Place{Primary: p.Primary, Generation: p.Grant.Committed, Writes: p.Grant.Site.Writes()}
		},
	})
	a.db, a.loops = withMemoryTables{a.db, tables}, append(a.loops, tables.Run)
}

// channelDatabase returns nil for a database that cannot lead a standby.
func (a *Agent) channelDatabase() standby.Database {
	db := standbyOf(a.cfg.Database)
	if wrapped, ok := a.db.(withMemoryTables); ok {
		return channelWithMemoryTables{db, wrapped.tables}
	}
	return db
}

// channelWithMemoryTables is withMemoryTables for a standby's primary.
type channelWithMemoryTables struct {
	standby.Database
	tables *memorytables.Tables
}

func (d channelWithMemoryTables) StartChannel(ctx context.Context, may mysql.Permit, src mysql.ChannelLogin, address string) error {
	d.tables.Prepare(ctx)
	return d.Database.StartChannel(ctx, may, src, address)
}

func (d channelWithMemoryTables) ApplyBacklog(ctx context.Context, may mysql.Permit) (left bool, err error) {
	d.tables.Prepare(ctx)
	return d.Database.ApplyBacklog(ctx, may)
}

// withMemoryTables is a driver whose applier no MEMORY table stops, and whose promotion leaves clients no part of such a table.
type withMemoryTables struct {
	driver
	tables *memorytables.Tables
}

func (d withMemoryTables) Follow(ctx context.Context, source mysql.Source) (f mysql.Following, err error) {
	err = d.tables.Apply(ctx, func() error {
		f, err = d.driver.Follow(ctx, source)
		return err
	})
	return f, err
}

func (d withMemoryTables) Resume(ctx context.Context) error {
	return d.tables.Apply(ctx, func() error { return d.driver.Resume(ctx) })
}

func (d withMemoryTables) Supply(ctx context.Context, timeout time.Duration) (got mysql.Received, err error) {
	err = d.tables.Apply(ctx, func() error {
		got, err = d.driver.Supply(ctx, timeout)
		return err
	})
	return got, err
}

// prepare runs a candidate's last step before the commit of its switch.
func (d withMemoryTables) prepare(ctx context.Context, step func() error) error {
	if err := d.tables.Apply(ctx, step); err != nil {
		return err
	}
	return d.tables.Vouch(ctx)
}

func (d withMemoryTables) WaitPosition(ctx context.Context, position string, timeout time.Duration) error {
	return d.prepare(ctx, func() error { return d.driver.WaitPosition(ctx, position, timeout) })
}

func (d withMemoryTables) Drain(ctx context.Context, timeout time.Duration) (got mysql.Received, err error) {
	err = d.prepare(ctx, func() error {
		got, err = d.driver.Drain(ctx, timeout)
		return err
	})
	return got, err
}

func (d withMemoryTables) CatchUp(ctx context.Context, req mysql.CatchUpRequest) (got mysql.Received, err error) {
	err = d.prepare(ctx, func() error {
		got, err = d.driver.CatchUp(ctx, req)
		return err
	})
	return got, err
}

func (d withMemoryTables) Promote(ctx context.Context, may mysql.Permit) (mysql.Promoted, error) {
	d.tables.Empty(ctx)
	return d.driver.Promote(ctx, may)
}
