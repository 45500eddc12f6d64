package adminfence

import (
	"context"
	"errors"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/internal/database"
	"github.com/zerokeeper/zero/agent/internal/database/core"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/finding"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	lookEvery = 250 * time.Millisecond // at the scene, which costs the server nothing
	// The grant tables are read after each change of the scene, and otherwise after these pauses.
	replicaEvery = 2 * time.Second
	primaryEvery = time.Minute
	retryEvery   = time.Second
	// upgradeWaits bounds how long mariadb-upgrade waits for a privilege that the agent fails to give back.
	upgradeWaits = 30 * time.Second
	// failuresTold is how many attempts in a row fail before the log says so. A backup's lock or a switch fails a few.
	failuresTold = 5
	// refusalsTold is how many failures precede the refused login that raises a finding.
	refusalsTold = 2
)

// Role is what a server is to its administrators.
type Role int

// The roles.
const (
	Undecided Role = iota // the privilege stays where it is
	Replica
	Primary
)

// Scene is what the agent knows at one instant.
type Scene struct {
	Role      Role
	Reachable bool
	Started   int64  // of the server's process
	DataDir   string // empty: unknown, not MariaDB's, or being replaced
}

// Alarms shows problems to an operator.
type Alarms interface {
	SetWarning(kind finding.Kind, text string)
}

// Config is what a Fence needs.
type Config struct {
	Database *mysql.Server
	DBA      mysql.DBA
	Scene    func() Scene                              // does no I/O
	Within   func(context.Context, func() error) error // runs each change of the accounts
	Alarms   Alarms
	Log      hclog.Logger
}

// Fence keeps the privilege of one server's administrators in step with its role. Only Run's goroutine uses it.
type Fence struct {
	cfg      Config
	upgrades upgradeLock
	settled  goal // what the grant tables were last compared with
	next     time.Time
	failures int
	refused  wait.Backoff
	waiting  time.Time // since when an upgrade waits
	lockErr  error     // the last, which the log has
}

// goal is the wanted state of one server process.
type goal struct {
	fenced  bool
	started int64
}

// New does no I/O.
func New(cfg Config) *Fence {
	return &Fence{cfg: cfg, refused: wait.Backoff{Min: 2 * time.Second, Max: 10 * time.Minute}}
}

// Run works until ctx ends. The privilege then stays where it is.
func (f *Fence) Run(ctx context.Context) {
	defer f.upgrades.close()
	for wait.Tick(ctx, lookEvery) {
		f.look(ctx)
	}
}

func (f *Fence) look(ctx context.Context) {
	scene := f.cfg.Scene()
	// An open file would keep a stopped server's volume from being unmounted.
	if scene.DataDir == "" || scene.Role == Primary || !scene.Reachable && !serverRuns(scene.DataDir) {
		f.upgrades.close()
		if scene.DataDir != "" && scene.Reachable {
			f.reach(ctx, goal{false, scene.Started})
		}
		return
	}
	upgrade, err := f.upgrades.look(scene.DataDir)
	if err != nil && f.lockErr == nil {
		f.cfg.Log.Warn("the agent cannot see when mariadb-upgrade starts, so error 1290 would stop its changes on a replica", "error", err)
	}
	f.lockErr = err
	if upgrade == onlyChecks && !f.upgraded(ctx) {
		upgrade = mayWrite
	}
	switch upgrade {
	case noUpgrade:
		f.waiting = time.Time{}
		if scene.Role == Replica && scene.Reachable {
			f.reach(ctx, goal{true, scene.Started})
		}
	case onlyChecks:
		f.upgrades.yield()
	case mayWrite:
		if f.waiting.IsZero() {
			f.waiting, f.next = time.Now(), time.Time{}
		}
		if f.reach(ctx, goal{false, scene.Started}) || time.Since(f.waiting) > upgradeWaits {
			f.upgrades.yield()
		}
	}
}

// upgraded asks the server for its version, because the scene may still have that of the former process.
func (f *Fence) upgraded(ctx context.Context) bool {
	c, err := (*database.Server)(f.cfg.Database).Shared().WorkSession(ctx)
	if err != nil {
		return false
	}
	defer c.Close()
	v, err := c.Version(ctx)
	return err == nil && f.upgrades.upgraded(v)
}

// reach reports whether the grant tables agreed with the goal when they were last read.
func (f *Fence) reach(ctx context.Context, g goal) bool {
	if g == f.settled && time.Now().Before(f.next) {
		return f.failures == 0
	}
	err := f.change(ctx, g.fenced)
	pause := primaryEvery
	switch {
	case mysql.RefusalOf(err) != mysql.RefusedNot: // frequent logins with a wrong password can lock the account
		pause = f.refused.Next()
		f.warn(g)
	case err != nil:
		pause = retryEvery
	case g.fenced:
		pause = replicaEvery
	}
	f.failures++
	if err == nil {
		f.failures = 0
		f.refused.Reset()
		f.cfg.Alarms.SetWarning(finding.AdminLoginRefused, "")
	}
	if f.failures == failuresTold && ctx.Err() == nil {
		f.cfg.Log.Warn("cannot make sure that only a primary's administrators have READ_ONLY ADMIN", "replica", g.fenced, "error", err)
	}
	f.settled, f.next = g, time.Now().Add(pause)
	return err == nil
}

// warn follows a refused login. One refusal may be that of a clone whose accounts are not ready.
func (f *Fence) warn(g goal) {
	consequence := "this primary's administrators lack READ_ONLY ADMIN, and cannot GRANT ALL"
	if g.fenced {
		consequence = "read_only does not stop this replica's administrators, and their writes would be lost in a rebuild"
	}
	if f.failures >= refusalsTold {
		f.cfg.Alarms.SetWarning(finding.AdminLoginRefused, "the agent cannot log in as "+f.cfg.DBA.User+", so "+consequence)
	}
}

var errReplaced = errors.New("the grant tables were replaced: run `zeroctl repair accounts`")

func (f *Fence) change(ctx context.Context, fenced bool) error {
	server, dba := (*database.Server)(f.cfg.Database).MariaDB(), core.DBA(f.cfg.DBA)
	if done, err := server.AdminsAre(ctx, dba.User, fenced); done || err != nil {
		return err
	}
	// A GRANT or REVOKE would activate the password that a dump has put into the account's row.
	if replaced, err := mysql.AccountsOf(f.cfg.Database).Replaced(ctx); err != nil {
		return err
	} else if replaced {
		return errReplaced
	}
	change, done := server.UnfenceAdmins, "the administrators have READ_ONLY ADMIN again"
	if fenced {
		change, done = server.FenceAdmins, "the administrators of this replica need SET ROLE zero_repair to write"
	}
	err := f.cfg.Within(ctx, func() error { return change(ctx, dba) })
	if err == nil {
		f.cfg.Log.Info(done)
	}
	return err
}
