package clone

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/zerokeeper/zero/agent/mysql"
)

// plugin is the journal's part for MySQL. The server clones by itself, so a restarted agent goes on watching.
type plugin struct {
	Before   string   `json:"before"`             // identifies the server's previous clone
	Accounts []string `json:"accounts,omitempty"` // to restore after an external clone
}

// runPlugin clones MySQL.
func (r *Recipient) runPlugin(ctx context.Context, p plan) error {
	password, err := p.from.Secret()
	if err != nil {
		return err
	}
	before, err := r.cfg.Server.PluginStatus(ctx)
	if err != nil {
		return err
	}
	note := &plugin{Before: before.Began}
	if p.External {
		if note.Accounts, err = r.cfg.Server.SaveAccounts(ctx); err != nil {
			return err
		}
	}
	r.journal.note(func(rec *record) { rec.Plugin = note })
	if err := r.enter(ctx, PhaseCopy); err != nil {
		return err
	}
	var sending sync.WaitGroup
	defer sending.Wait()
	session, hangUp := context.WithCancel(r.life) // closing the connection would not cancel the statement
	defer hangUp()
	statement := make(chan error, 1)
	sending.Go(func() { statement <- r.cfg.Server.CloneInstance(session, p.from.Address, p.from.User, password) })
	return r.awaitPlugin(ctx, statement)
}

// awaitPlugin follows MySQL's clone to its end. statement delivers the outcome of CLONE, and is nil after the agent's restart.
func (r *Recipient) awaitPlugin(ctx context.Context, statement <-chan error) error {
	note := r.journal.read().Plugin
	for {
		select {
		case err := <-statement:
			if err != nil {
				return err
			}
			statement = nil
		case <-time.After(4 * poll):
		case <-r.life.Done():
			return errInterrupted
		}
		s, err := r.cfg.Server.PluginStatus(r.life)
		copying := err == nil && s.Began != note.Before && s.State == "In Progress"
		if !copying && statement == nil {
			return r.finishPlugin(ctx, note)
		}
		if copying {
			r.progress(s.Bytes, s.Total)
		}
		if copying && errors.Is(context.Cause(ctx), errCancelled) {
			if err := r.cfg.Server.KillClone(r.life, s); err != nil {
				r.cfg.Logger.Warn("the clone goes on", "error", err)
			}
		}
	}
}

// finishPlugin waits for the server's restart, and restores the accounts. The data is replaced, so a cancel only ends the wait.
func (r *Recipient) finishPlugin(ctx context.Context, note *plugin) (err error) {
	if err := r.enter(r.life, PhaseStart); err != nil {
		return err
	}
	admin := r.cfg.Server
	if len(note.Accounts) > 0 {
		if admin, err = admin.As(r.cfg.External.InitUser, r.cfg.External.InitPassword); err != nil {
			return err
		}
		defer admin.Close()
	}
	s, err := r.awaitRestart(ctx, admin)
	switch {
	case err != nil:
		return err
	case s.Began == note.Before:
		return errors.New("the server did not begin the clone")
	case s.State != "Completed":
		return fmt.Errorf("the server's clone ended: %s", cmp.Or(s.Error, s.State))
	}
	r.progress(s.Bytes, s.Bytes)
	r.journal.note(func(rec *record) { rec.Status.GTID = s.GTID })
	if len(note.Accounts) > 0 {
		if err := admin.RestoreAccounts(r.life, note.Accounts); err != nil {
			return err
		}
	}
	return r.cfg.Server.Ping(r.life)
}

// awaitRestart returns the outcome that the server has recorded. It starts a server that no supervisor starts.
func (r *Recipient) awaitRestart(ctx context.Context, admin *mysql.Server) (mysql.PluginStatus, error) {
	var started <-chan error
	layout := r.journal.read().Layout
	for began, hopeful := time.Now(), time.Now(); ; {
		s, err := admin.PluginStatus(r.life)
		if mysql.Answered(err) { // a failed clone leaves the old accounts
			if own, ownErr := r.cfg.Server.PluginStatus(r.life); ownErr == nil {
				s, err = own, nil
			}
		}
		switch {
		case err == nil && s.State != "In Progress":
			return s, nil
		case time.Since(began) > startLimit || time.Since(hopeful) > settleLimit:
			return s, also(errors.New("the server does not tell the clone's outcome"), err)
		case started == nil && r.cfg.StartCommand != "" && !alive(layout):
			started = service{Config: &r.cfg}.launch(context.Background(), "start", r.cfg.StartCommand)
		case !mysql.Answered(err):
			hopeful = time.Now()
		}
		select {
		case err := <-started:
			if err != nil {
				return s, err
			}
		case <-time.After(4 * poll):
		case <-ctx.Done():
			return s, fmt.Errorf("%w, but the data may be replaced already", context.Cause(ctx))
		}
	}
}

// alive reports whether a MySQL server's process exists.
func alive(l mysql.Layout) bool {
	pid, err := os.ReadFile(l.PIDFile)
	return err == nil && exists("/proc/"+strings.TrimSpace(string(pid))) || mysql.Runs(l.DataDir)
}
