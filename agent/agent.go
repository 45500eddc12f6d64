package agent

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/internal/clients"
	"github.com/zerokeeper/zero/agent/internal/failsafe"
	"github.com/zerokeeper/zero/agent/internal/health"
	"github.com/zerokeeper/zero/agent/internal/lease"
	"github.com/zerokeeper/zero/agent/internal/memory"
	"github.com/zerokeeper/zero/agent/internal/replication"
	"github.com/zerokeeper/zero/agent/internal/rolelock"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/faultpoint"
	"github.com/zerokeeper/zero/transport/wire"
)

// ErrForeign is returned by Open if the data directory belongs to another server's agent.
var ErrForeign = memory.ErrForeign

// Agent is one zeroagent.
type Agent struct {
	cfg         Config
	log         hclog.Logger
	db          Database
	incarnation string
	handlers    wire.Handlers

	ahead sync.WaitGroup // rotateAhead, standByAhead

	loans     loans
	strangers replication.Strangers
	released  replication.Released

	turn    rolelock.Lock // serializes changes of the server's role and of the memory
	ordered string        // the order that has the turn, empty when none has
	memory  *memory.Store

	act     chan struct{} // wakes enforce
	beating atomic.Bool   // a heartbeat is in flight

	contact     *contact
	alarms      *health.Alarms
	server      *health.Server
	logins      *health.Logins   // nil: the database tests no logins
	clients     *clients.Watcher // nil: the database has no client view
	lease       *lease.Lease
	fencer      lease.Fencer
	replication replication.Env
	follower    *replication.Follower
	semiSync    *replication.SemiSync
	restarts    *replication.Restarts
	failsafe    *failsafe.Failsafe
	promises    *failsafe.Promises
	boot        string // the host's boot id

	mu  sync.Mutex
	lag int64 // last known replication lag, ms; -1: unknown

	link    Link             // nil before Run
	reports []api.TaskReport // oldest first
}

// Open loads an agent's memory and locks the data directory until Close. Errors include ErrForeign, durable.ErrInUse
// and durable.ErrDamaged.
func Open(cfg Config) (*Agent, error) { return open(cfg, time.Now) }

// open is Open with the clock that measures hangs.
func open(cfg Config, now func() time.Time) (*Agent, error) {
	cfg = cfg.withDefaults()
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	store, err := memory.Open(cfg.DataDir, cfg.Database.Address(), cfg.ServerConf)
	if err != nil {
		return nil, err
	}
	a := &Agent{
		cfg: cfg, log: cfg.Logger, db: cfg.Database, incarnation: newIncarnation(), memory: store, lag: -1,
		act: make(chan struct{}, 1), boot: bootID(), contact: newContact(), alarms: health.NewAlarms(cfg.Database.Address(), cfg.Logger),
	}
	if a.promises, err = failsafe.OpenPromises(cfg.DataDir, a.boot, store.Fresh()); err != nil {
		return nil, errors.Join(err, store.Close())
	}
	var pid int
	a.lease, pid = lease.Open(lease.Config{
		Dir: cfg.DataDir, Boot: a.boot, Guard: cfg.Guard, Promised: a.promises.Left, Hurry: a.contact.Hurry, Alarms: a.alarms, Log: a.log,
	}, store.Get())
	a.server = health.New(health.Config{
		Database: a.db, Heartbeats: a.contact, Lease: a.lease, Memory: store, Turn: &a.turn, Alarms: a.alarms, Log: a.log,
		Now: now, Timeout: cfg.StateTimeout, PID: pid, Answered: a.serverAnswered, Checked: func() { poke(a.act) },
	})
	if db, able := a.db.(health.LoginDatabase); able {
		a.logins = &health.Logins{Database: db, Grants: a.contact.Grants, Alarms: a.alarms, Log: a.log}
	}
	if db, able := a.db.(clients.Database); able {
		trouble := func() error { return a.server.Status().Trouble }
		a.clients = clients.New(clients.Config{Database: db, Lease: a.lease, Trouble: trouble, Alarms: a.alarms, Log: a.log, Timeout: cfg.StateTimeout})
	}
	env := replication.Env{Address: a.db.Address(), Server: a.server, Keepers: a.contact, Alarms: a.alarms, Log: a.log, Now: now}
	a.replication = env
	a.restarts = &replication.Restarts{Env: env, Database: optional[replication.RestartDatabase](a.db), Memory: store, Dir: cfg.DataDir, Boot: a.boot}
	a.restarts.LoadRedo()
	a.follower = &replication.Follower{
		Env: env, Database: a.db, Repairs: optional[replication.RepairDatabase](a.db), Restarts: a.restarts, Dir: cfg.DataDir, CanClone: cfg.CanClone,
	}
	a.semiSync = &replication.SemiSync{
		Env: env, Database: a.db, Replicas: optional[replication.ReplicaDatabase](a.db), Memory: store, Turn: &a.turn,
		Promised: a.promises.Left, Timeout: cfg.RoleTimeout,
	}
	a.failsafe = failsafe.New(failsafe.Config{
		Memory: store, Promises: a.promises, Lease: a.lease, Server: a.server, Restarts: a.restarts, Won: a.wantWritable, Log: a.log,
	})
	a.fencer = lease.Fencer{Lease: a.lease, Database: a.db, Server: a.server, EndBackups: func() { a.loans.recall(ErrSwitch) }, Log: a.log}
	a.handlers = a.handlerTable()
	return a, nil
}

func newIncarnation() string {
	var random [8]byte
	rand.Read(random[:]) // never fails
	return hex.EncodeToString(random[:])
}

// Close unlocks the data directory. Call it after Run has returned.
func (a *Agent) Close() error {
	return errors.Join(a.lease.Close(), a.memory.Close())
}

// Handler answers the keepers' orders.
func (a *Agent) Handler() wire.Handler { return a.handlers.Serve }

// Hello introduces the agent to a keeper.
func (a *Agent) Hello() api.HelloRequest {
	return api.HelloRequest{Version: api.ProtocolVersion, Role: api.RoleAgent, ID: a.cfg.ID, Incarnation: a.incarnation, Address: a.db.Address()}
}

// DataDir is the server's data directory, empty if it was never seen.
func (a *Agent) DataDir() string { return a.server.DataDir() }

// serverAnswered passes the state of a successful check to those who track the server's history.
func (a *Agent) serverAnswered(ctx context.Context, s mysql.State) {
	if a.released.Look(s) {
		a.contact.Hurry()
	}
	a.restarts.Look(ctx, s)
}

// remember stores a memory that may have another role or reign. The caller has the turn.
func (a *Agent) remember(m memory.Memory) error {
	was := a.memory.Get()
	if !m.SameReign(was) {
		m.Before = replication.PositionBefore(was, m, a.server.State().Replication)
	}
	if err := a.memory.Write(m); err != nil {
		return err
	}
	if m.Lost() && !was.Lost() && a.cfg.ServerConf != "" {
		a.server.KillInRecovery()
	}
	if a.ordered != "" {
		faultpoint.Reach(point(a.ordered, "durable"))
	}
	return nil
}

// roleOf derives a server's role from its state.
func roleOf(s mysql.State) string {
	switch {
	case !s.Reachable:
		return ""
	case s.Replication != nil:
		return "replica"
	case s.ReadOnly:
		return "none"
	}
	return "primary"
}

// answer builds the reply to a keeper's request.
func (a *Agent) answer(s mysql.State, binlog *api.Binlog) api.AgentState {
	now := a.server.Status()
	answer := api.AgentState{
		Address: a.db.Address(), Incarnation: a.incarnation, ServerID: now.ServerID(), Version: s.Version, ReadOnly: s.ReadOnly, Role: roleOf(s),
		LagSeconds: -1, Prepared: now.Memory.Prepared, Stamp: now.Memory.Stamp, Alarm: now.Alarm, Unfit: now.Unfit,
		SemiSync: semiSyncInWords(s.SemiSync), Binlog: binlog, Alive: s.Reachable && !now.Dead, Dead: now.Dead,
		Applied: s.GTIDSlavePos, HighWater: now.HighWater.String(), Forgot: now.Memory.Forgot,
	}
	if r := s.Replication; r != nil {
		answer.Receiving, answer.Received = r.IORunning != "No", r.GtidIOPos
		answer.Source, answer.IORunning, answer.SQLRunning, answer.LagSeconds = r.Source(), r.IORunning, r.SQLRunning, r.SecondsBehind
		if err := r.Err(); err != nil {
			answer.Error = err.Error()
		}
	}
	return answer
}

func semiSyncInWords(s mysql.SemiSync) string {
	switch {
	case s.SourceEnabled && s.SourceActive:
		return fmt.Sprintf("source, %d replicas acknowledge", s.Clients)
	case s.SourceEnabled:
		return "source, waiting for no acknowledgement"
	case s.ReplicaActive:
		return "replica, acknowledging"
	case s.ReplicaEnabled:
		return "replica, not acknowledging"
	}
	return "off"
}

// poke signals c without blocking.
func poke(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// bootID returns the host's boot id, or "" if unknown.
func bootID() string {
	b, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	if err != nil {
		return ""
	}
	return strings.TrimSpace(string(b))
}

// optional returns db as a room's view T, or nil if db lacks a method of T.
func optional[T any](db Database) T {
	view, _ := db.(T)
	return view
}
