package clone

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/zerokeeper/zero/agent/internal/child"
	"github.com/zerokeeper/zero/agent/internal/omittedtables"
	"github.com/zerokeeper/zero/agent/internal/statefile"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
)

// plugin is the journal's part for MySQL. The server clones by itself, so a restarted agent goes on watching.
type plugin struct {
	Before   string   `json:"before"`             // identifies the server's previous clone
	Started  int64    `json:"started,omitempty"`  // identifies the server's process
	Complete bool     `json:"complete,omitempty"` // the server's data was complete before this clone
	Accounts []string `json:"accounts,omitempty"` // to restore after an external clone
}

// untouched reports whether a clone that did not complete has left the server's complete data. Only the process that got
// the statement can tell, because a crash may lose the record of the deletion, or of the whole clone.
func (p *plugin) untouched(now mysql.PluginStatus) bool {
	return p.Complete && now.Started == p.Started && (now.Began == p.Before || !now.Deleting)
}

// pluginPoll is the pause between two looks at the plugin's status.
const pluginPoll = 2 * poll

// A server that exits seems gone while the kernel still frees its memory. A service manager then takes it for running, and
// answers a start with success. So a start that brings no process is repeated.
const (
	maxStarts  = 5
	startPause = 2 * time.Second
)

// runPlugin clones MySQL. Unless it copies beside the data, the plugin deletes that first. So every check and the keepers'
// second permit come first.
func (r *Recipient) runPlugin(ctx context.Context, p plan) error {
	password, err := p.from.Secret()
	if err != nil {
		return err
	}
	donor := mysql.CloneDonor{Address: p.from.Address, User: p.from.User, Password: password, InGroup: p.peer.Address != ""}
	var helpers sync.WaitGroup
	defer helpers.Wait()
	copying, hangUp := context.WithCancel(r.life) // closing the connection would not cancel the statement
	defer hangUp()
	c := &pluginClone{Recipient: r, hangUp: hangUp}
	var size int64
	if donor.InGroup {
		l, o, err := r.borrowDonor(ctx, copying, p)
		if err != nil {
			return err
		}
		r.journal.note(func(rec *record) {
			rec.Memory, rec.Status.Lacks = o.Plugin.Memory, omittedtables.Tables{Memory: omittedtables.Names(o.Plugin.Memory)}.Lacking()
		})
		withdrawn := make(chan error, 1)
		helpers.Go(func() { withdrawn <- awaitWithdrawal(l) })
		c.withdrawn, donor.Rate, size = withdrawn, o.Plugin.Rate, o.Size
		if p.Urgent {
			donor.Rate = 0
		}
	}
	var tight *room
	if r.cfg.Beside && p.Force { // without Force the server has no data to keep
		if tight, err = c.roomBeside(ctx, p, size); err != nil {
			return err
		}
		obstacle, err := c.beside(ctx, p, donor, size)
		if obstacle == nil || err != nil {
			return err
		}
		if tight == nil && r.mayMakeRoom(p) && errors.Is(obstacle, syscall.ENOSPC) { // the room has gone since it was measured
			return obstacle
		}
		r.journal.note(func(rec *record) { rec.Places = nil })
		r.noteInPlace(obstacle)
	}
	resume, err := r.cfg.Host.Suspend(ctx, p.ID, true)
	if err != nil {
		return err
	}
	return r.suspended(resume, func() error {
		if tight != nil {
			if err := r.permitDeleting(ctx, p, tight); err != nil {
				return err
			}
		}
		if err := c.begin(ctx, p, tight != nil || p.DeleteFirst == api.DeleteAllowed); err != nil {
			return err
		}
		statement := make(chan error, 1)
		helpers.Go(func() { statement <- r.cfg.Server.CloneFrom(copying, donor) })
		c.statement = statement
		return c.complete(ctx)
	})
}

// resumePlugin returns the rest of a clone that the last agent process has begun.
func (r *Recipient) resumePlugin(resume func()) func(context.Context) error {
	c := &pluginClone{Recipient: r, hangUp: func() {}}
	return func(ctx context.Context) error { return r.suspended(resume, func() error { return c.complete(ctx) }) }
}

// suspended runs work, and then gives the server back to the agent. A stopping agent leaves it to the next one.
func (r *Recipient) suspended(resume func(), work func() error) error {
	err := work()
	if r.life.Err() == nil {
		r.giveBack(resume)
	}
	return err
}

// pluginClone is a clone of MySQL from the keepers' second permit on.
type pluginClone struct {
	*Recipient
	statement <-chan error // the outcome of CLONE; nil once it has come, and after the agent's restart
	withdrawn <-chan error // why the donor's agent has ended the donation; nil without one
	hangUp    func()       // ends the donation

	donorFault error // why the donor withdrew, once that is known
	refusal    error // why CLONE failed, once that is known
}

// begin looks at the server again, marks its data, and records the clone. With makesRoom, the keepers repeat a clone that
// fails after the deletion.
func (c *pluginClone) begin(ctx context.Context, p plan, makesRoom bool) error {
	if _, err := c.replaceable(ctx, p.Force); err != nil {
		return err
	}
	before, err := c.cfg.Server.PluginStatus(ctx)
	if err != nil {
		return err
	}
	note := &plugin{Before: before.Began, Started: before.Started}
	if p.External {
		if note.Accounts, err = c.cfg.Server.SaveAccounts(ctx); err != nil {
			return err
		}
	}
	if err := c.noteDelay(ctx); err != nil {
		return err
	}
	if note.Complete, err = c.cfg.Server.BeginClone(ctx); err != nil {
		return err
	}
	c.journal.note(func(rec *record) { rec.Plugin = note })
	err = c.enter(ctx, PhaseCopy)
	if err == nil && makesRoom && !exists(emptyMark(p.layout)) {
		err = c.markDeleted(p.layout)
	}
	if err == nil {
		select {
		case err = <-c.withdrawn:
		default:
			return nil
		}
	}
	return also(err, c.end(context.WithoutCancel(ctx), note.Complete))
}

// end removes the marks of begin if the server's data is complete.
func (c *pluginClone) end(ctx context.Context, complete bool) error {
	if err := c.cfg.Server.EndClone(ctx, complete); err != nil || !complete {
		return err
	}
	return c.unmarkDeleted()
}

// complete follows the server's clone to its end, and makes the copy a replica.
func (c *pluginClone) complete(ctx context.Context) error {
	if err := c.watch(ctx); err != nil {
		return err
	}
	c.hangUp()
	complete, err := c.awaitOutcome(ctx)
	if err != nil && c.life.Err() != nil {
		return err // the next agent settles the clone
	}
	if err = also(err, c.end(c.life, complete)); err != nil && !complete {
		return fmt.Errorf("%w; the server has no usable data until a clone succeeds", err)
	}
	if err != nil {
		return err
	}
	// The old data is gone, so a cancel cannot bring anything back.
	if err := c.forgetOldData(); err != nil {
		return err
	}
	if err := c.enter(c.life, PhaseFollow); err != nil {
		return err
	}
	if err := c.restoreDelay(c.life); err != nil {
		return err
	}
	return c.rejoin(ctx, func() bool { return alive(c.journal.read().Layout) })
}

// watch returns when the copy has ended. It interrupts the copy after a cancel, or when the donor's agent withdraws.
func (c *pluginClone) watch(ctx context.Context) error {
	before := c.journal.read().Plugin.Before
	var guarded mysql.PluginStatus
	for {
		select {
		case c.refusal = <-c.statement:
			c.statement = nil
		case c.donorFault = <-c.withdrawn:
		case <-time.After(pluginPoll):
		case <-c.life.Done():
			return errInterrupted
		}
		s, err := c.cfg.Server.PluginStatus(c.life)
		if copying := err == nil && s.Began != before && s.State == "In Progress"; !copying {
			if c.statement == nil {
				return nil
			}
			continue
		}
		c.progress(s.Bytes, s.Total)
		if s.Deleting != guarded.Deleting || s.Deleted != guarded.Deleted {
			if err = c.cfg.Server.GuardClone(c.life, s); err == nil {
				guarded = s
			}
		}
		if c.donorFault != nil || errors.Is(context.Cause(ctx), errCancelled) {
			err = also(err, c.cfg.Server.KillClone(c.life, s))
		}
		if err != nil {
			c.warnings.Do(func() { c.cfg.Logger.Warn("the clone goes on", "error", err) })
		}
	}
}

// awaitOutcome waits for the server's restart, and judges the outcome. complete is true if the server has the whole copy, or
// still its old data.
func (c *pluginClone) awaitOutcome(ctx context.Context) (complete bool, err error) {
	note := c.journal.read().Plugin
	admin := c.cfg.Server
	if c.refusal == nil {
		if err := c.enter(c.life, PhaseStart); err != nil {
			return false, err
		}
		if len(note.Accounts) > 0 {
			if admin, err = admin.As(c.cfg.External.InitUser, c.cfg.External.InitPassword); err != nil {
				return false, err
			}
			defer admin.Close()
		}
	}
	s, err := c.awaitRestart(ctx, admin)
	switch cause := cmp.Or(c.donorFault, c.refusal); {
	case err != nil:
		return false, also(cause, err)
	case s.Began == note.Before || s.Began < note.Before && s.State == "Completed": // a restart forgets a backup's record
		if s.Started != note.Started {
			return false, also(cause, errors.New("the server was restarted during the clone, and has no record of it"))
		}
		return note.untouched(s), cmp.Or(cause, errors.New("the server did not begin the clone"))
	case s.State != "Completed" || c.donorFault != nil:
		complete = c.refusal != nil && note.untouched(s) // only the statement's own answer proves that it has ended
		s.Deleting, s.Deleted = !complete, true          // no deletion runs any more
		cause = cmp.Or(cause, fmt.Errorf("the server's clone ended: %s", cmp.Or(s.Error, s.State)))
		return complete, also(cause, c.cfg.Server.GuardClone(c.life, s))
	}
	c.progress(s.Bytes, s.Bytes)
	c.journal.note(func(rec *record) { rec.Status.GTID = s.GTID })
	if len(note.Accounts) > 0 {
		if err := admin.RestoreAccounts(c.life, note.Accounts); err != nil {
			return false, err
		}
	}
	rec := c.journal.read()
	if err := omittedtables.Mark(rec.Layout.DataDir, rec.Memory); err != nil {
		c.cfg.Logger.Warn("a clone of this server will not name its MEMORY tables", "error", err)
	}
	// The donor may have got such a table during the copy, and no agent checks an external donor.
	err = also(c.cfg.Server.ContinueAt(c.life, s.GTID, ""), onlyInnoDB(rec.Layout.DataDir))
	if err == nil { // R42: the plugin leaves unknown files in place
		err = mysql.RemoveEmptyMark(rec.Layout.DataDir)
	}
	return err == nil, err
}

// awaitRestart returns the outcome that the server has recorded. It starts a server that no supervisor starts.
func (r *Recipient) awaitRestart(ctx context.Context, admin *mysql.Server) (mysql.PluginStatus, error) {
	var started <-chan error // while the command runs
	var quiet time.Time      // until then the last command may still bring a process
	layout, starts := r.journal.read().Layout, 0
	var work child.Activity
	for began, advanced, hopeful := time.Now(), time.Now(), time.Now(); ; {
		if work.Advanced(func() int { return mysql.ProcessIn(layout.DataDir) }) {
			advanced = time.Now()
		}
		s, err := admin.PluginStatus(r.life)
		if mysql.Answered(err) { // a failed clone leaves the old accounts
			if own, ownErr := r.cfg.Server.PluginStatus(r.life); ownErr == nil {
				s, err = own, nil
			}
		}
		switch {
		case err == nil && s.State != "In Progress":
			return s, nil
		case time.Since(advanced) > startLimit || time.Since(hopeful) > settleLimit:
			return s, also(errors.New("the server does not tell the clone's outcome"), err)
		case started == nil && starts < maxStarts && time.Now().After(quiet) && r.cfg.StartCommand != "" && !alive(layout):
			starts++
			started = service{Config: &r.cfg}.launch(context.Background(), "start", r.cfg.StartCommand, statefile.StartLog)
		case !mysql.Answered(err):
			hopeful = time.Now()
		}
		select {
		case err := <-started:
			if err != nil && !alive(layout) { // a supervisor may have been faster
				return s, err
			}
			started, quiet = nil, time.Now().Add(startPause)
		case <-time.After(pluginPoll):
		case <-r.life.Done():
			return s, errInterrupted
		}
		if ctx.Err() != nil && time.Since(began) > settleLimit { // a server that starts soon is still settled
			return s, context.Cause(ctx)
		}
	}
}

// alive reports whether a MySQL server's process exists.
func alive(l mysql.Layout) bool {
	pid, err := os.ReadFile(l.PIDFile)
	if err == nil {
		_, err = os.Readlink("/proc/" + strings.TrimSpace(string(pid)) + "/exe") // a killed server may be a zombie, which has none
		if err == nil || errors.Is(err, fs.ErrPermission) {
			return true
		}
	}
	return mysql.Runs(l.DataDir)
}
