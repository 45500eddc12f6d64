package ownaccounts

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/internal/rolelock"
	"github.com/zerokeeper/zero/agent/internal/statefile"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	lookEvery   = 250 * time.Millisecond
	lookTimeout = time.Minute // its end costs the session
	storeEvery  = time.Minute // for the mark alone
	retryEvery  = 5 * time.Second
	// localAfter is how long a change must stay out of the binary log. MariaDB changes the rows before it logs the statement.
	localAfter = time.Second
	// loadWithin is the time that a dump gets to fill a grant table. Its rows would collide with those written back.
	loadWithin = 10 * time.Second
)

// Scene is what the agent knows at one instant.
type Scene struct {
	Standby bool // the group does not write
	Behind  bool // the server may have yet to apply statements from before a promotion
	Away    bool // the server is down or empty, or its data is being replaced
}

// Config is what a Restorer needs.
type Config struct {
	Database *mysql.Server
	DBA      mysql.DBA
	Users    []string // zero's own
	Dir      string   // the agent's
	RoleLock *rolelock.Lock
	Scene    func() Scene // does no I/O
	Log      hclog.Logger
}

// kept is the content of statefile.OwnAccounts.
type kept struct {
	Admin account    `json:"admin"`
	Rows  []grantRow `json:"rows"`
	Mark  mark       `json:"mark"` // the rows were unchanged after everything before it
}

// Restorer undoes what a source does to the accounts of one server. The rehearsal reports an account that stays unusable.
type Restorer struct {
	cfg  Config
	file statefile.File
	turn turn

	mu         sync.Mutex // held during a look, which only tries the role lock
	admin      *mysql.AdminSession
	kept       kept
	stored     mark
	storedAt   time.Time
	earlier    logEnd
	other      []grantRow // differ from the kept rows since otherSince
	otherSince time.Time
	owed       bool // the kept rows must be written and reloaded
	failed     stopped
	failedAt   time.Time
}

// New reads the accounts that an earlier process has kept.
func New(cfg Config) *Restorer {
	cfg.Users = slices.DeleteFunc(slices.Clone(cfg.Users), func(user string) bool { return user == "" })
	k := &Restorer{cfg: cfg, file: statefile.OwnAccounts.In(cfg.Dir)}
	if _, err := k.file.Read(&k.kept); err != nil {
		cfg.Log.Warn("zero's accounts are kept as they are now", "error", err)
	}
	k.file.OnClear(&k.mu, k.forget)
	return k
}

func (k *Restorer) forget() {
	k.hangUp()
	k.kept, k.owed = kept{}, false
}

// end stops restoring the accounts, and forgets their saved rows.
func (k *Restorer) end() error {
	if k.kept.Rows == nil {
		return nil
	}
	k.forget()
	return k.file.Remove()
}

func (k *Restorer) hangUp() {
	if k.admin != nil {
		k.admin.End()
	}
	k.admin, k.earlier = nil, logEnd{}
}

// Run works until ctx ends. It sends nothing to a server of a group that has never been a standby.
func (k *Restorer) Run(ctx context.Context) {
	var last error
	for pause := lookEvery; wait.Sleep(ctx, pause); {
		err := k.Look(ctx)
		if err != nil && last == nil && ctx.Err() == nil {
			k.cfg.Log.Warn("cannot make sure that the source has left zero's accounts alone", "error", err)
		}
		last, pause = err, wait.UntilTick(lookEvery)
		if mysql.RefusalOf(err) != mysql.RefusedNot {
			pause = retryEvery
		}
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.hangUp()
}

// Look is one round of Run.
func (k *Restorer) Look(ctx context.Context) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	scene := k.cfg.Scene()
	endTurn := k.turn.begin(k.works(scene))
	if !k.works(scene) {
		endTurn()
		k.hangUp()
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, lookTimeout)
	defer cancel()
	done, err := k.undoOrAccept(ctx)
	switch {
	case !done:
	case scene.Standby || scene.Behind:
		done, err = k.helpAppliers(ctx)
	default:
		err = k.end()
	}
	if done || err != nil {
		endTurn()
	}
	if err != nil && k.admin != nil && k.admin.Conn.PingContext(ctx) != nil {
		k.hangUp()
	}
	return err
}

func (k *Restorer) works(s Scene) bool { return !s.Away && (s.Standby || k.kept.Rows != nil) }

var errMeanwhile = errors.New("its accounts are being changed otherwise, and it changes zero's afterwards")

// Change runs zero's own change of the accounts, and keeps the result. The caller repeats it after an error. k may be nil.
func (k *Restorer) Change(ctx context.Context, change func() error) error {
	if k == nil {
		return change()
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	if !k.works(k.cfg.Scene()) {
		return errors.Join(k.end(), change())
	}
	if same, err := k.undoOrAccept(ctx); !same {
		return cmp.Or(err, errMeanwhile)
	}
	if err := change(); err != nil {
		return err
	}
	now, err := k.read(ctx)
	if err != nil || slices.Equal(now, k.kept.Rows) {
		return err
	}
	if why, err := k.causeSince(ctx, k.kept.Mark); why != local {
		return cmp.Or(err, errMeanwhile)
	}
	k.kept.Rows = now
	k.store()
	return nil
}

func (k *Restorer) store() {
	k.stored, k.storedAt = k.kept.Mark, time.Now()
	if err := k.file.Write(k.kept); err != nil {
		k.cfg.Log.Warn("the agent's next process may not know zero's accounts", "error", err)
	}
}

// undoOrAccept undoes or accepts a change of the rows. same means that there was none.
func (k *Restorer) undoOrAccept(ctx context.Context) (same bool, err error) {
	if k.admin == nil {
		if k.admin, err = k.cfg.DBA.Keep(ctx, k.cfg.Database); err != nil {
			return false, err
		}
	}
	if k.owed {
		return false, k.restore(ctx)
	}
	end, err := k.logEnd(ctx)
	if err != nil {
		return false, err
	}
	now, err := k.read(ctx)
	if err != nil {
		return false, err
	}
	if admin := (account{k.admin.User, k.admin.Host}); k.kept.Admin != admin {
		k.kept, k.storedAt = kept{Admin: admin, Rows: now}, time.Time{}
	}
	if !slices.Equal(now, k.kept.Rows) {
		return false, k.judge(ctx, now)
	}
	k.otherSince = time.Time{}
	k.advance(end)
	if k.storedAt.IsZero() || k.stored != k.kept.Mark && time.Since(k.storedAt) >= storeEvery {
		k.store()
	}
	return true, nil
}

// judge decides about rows that differ from the kept ones.
func (k *Restorer) judge(ctx context.Context, now []grantRow) error {
	if k.otherSince.IsZero() || !slices.Equal(now, k.other) {
		k.other, k.otherSince = now, time.Now()
	}
	steady := time.Since(k.otherSince)
	switch why, err := k.causeSince(ctx, k.kept.Mark); {
	case err != nil:
		return err
	case why == statement, why == tableWrites && steady >= loadWithin:
		return k.restore(ctx)
	case why == local && steady >= localAfter:
		k.kept.Rows = now
		k.store()
	}
	return nil
}

// restore writes the kept rows back.
func (k *Restorer) restore(ctx context.Context) error {
	k.owed = true
	now, err := k.read(ctx)
	if err != nil {
		return err
	}
	statements, accounts := changes(now, k.kept.Rows)
	if err := k.admin.Write(ctx, "write zero's accounts back", statements); err != nil {
		return err
	}
	k.cfg.Log.Info("accounts that this site keeps for itself are back, after a change by its source or a copy", "accounts", accounts)
	k.owed, k.storedAt = false, time.Time{}
	return nil
}
