package agent

import (
	"cmp"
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
	started     time.Time

	ahead sync.WaitGroup // rotateAhead, standByAhead, acknowledgeAgain
	owed  owed           // acknowledgements that may have been lost

	loans     loans
	strangers replication.Strangers
	released  replication.Released
	redo      replication.Redo // owned by watch

	turn    rolelock.Lock // serializes changes of the server's role and of the memory
	ordered string        // the order that has the turn, empty when none has
	memory  *memory.Store

	look    chan struct{} // wakes watch
	act     chan struct{} // wakes enforce
	hurry   chan struct{} // triggers a heartbeat
	wake    chan struct{} // the list of events to enable has changed
	beating atomic.Bool   // a heartbeat is in flight
	looked  chan struct{} // closed after the first check of the server

	lease    *lease.Lease
	fencer   lease.Fencer
	failsafe *failsafe
	promises *promises
	peers    Peers              // client for the other agents; may be nil
	boot     string             // the host's boot id
	attached chan mysql.Process // the newest server process, for mourn

	mu       sync.Mutex
	state    mysql.State       // from the last query or action
	changes  uint64            // counts the actions that changed state
	seen     bool              // state comes from a query
	trouble  error             // why the last query failed
	identity string            // of the server, as last seen
	alarm    string            // the level's alarm
	unfit    string            // the alarm, if it bars a promotion
	warnings map[string]string // other alarms, by topic
	noFollow unreached         // servers of the group that this one could not follow
	errant   sentence          // why the server could not follow
	kept     refusal           // errant transactions that carry data
	pid      int               // of the server's process, 0: not known
	dead     bool              // the process is gone
	rejoined bool              // Rejoin has started replication since the last check, so cameBack cannot judge the start
	wasDead  bool              // the server answers again, and cameBack is due
	vanished bool              // the server answered the last check, but had no process
	mute     muteness          // how long the server has not answered
	bypassAt time.Time         // when the accounts were last checked
	heardOf  hearing           // when the server last heard from its source
	lag      int64             // last known replication lag, ms; -1: unknown
	grants   []api.Grant       // of the last answer
	clients  *api.ClientView   // what clients depend on, as last seen; nil: never
	moment   api.Moment        // of the last answer
	done     api.Moment        // of the newest fully applied answer
	unacked  unacked           // commits that wait for an acknowledgement
	lost     lost              // replicas of this primary without an agent
	restart  restart           // the server's processes
	still    standstill        // commits that wait for something else
	interval time.Duration     // between heartbeats
	heard    bool              // a keeper answered since the start
	answered time.Time
	contact  time.Time // start of the unbroken contact with the keepers
	diedAt   time.Time // when the server was last found dead

	link     Link // nil before Run
	replaced replacement
	reports  []api.TaskReport // oldest first
}

// Open loads an agent's memory and locks the data directory until Close. Errors include ErrForeign, durable.ErrInUse
// and durable.ErrDamaged.
func Open(cfg Config) (*Agent, error) {
	cfg = cfg.withDefaults()
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	store, err := memory.Open(cfg.DataDir, cfg.Database.Address(), cfg.ServerConf)
	if err != nil {
		return nil, err
	}
	a := &Agent{
		cfg: cfg, log: cfg.Logger, db: cfg.Database, incarnation: newIncarnation(), memory: store, started: time.Now(), interval: defaultBeat, lag: -1,
		look: make(chan struct{}, 1), act: make(chan struct{}, 1), looked: make(chan struct{}), hurry: make(chan struct{}, 1), wake: make(chan struct{}, 1),
		attached: make(chan mysql.Process, 1), warnings: map[string]string{}, boot: bootID(),
	}
	if a.redo, err = replication.ReadRedo(cfg.DataDir); err != nil { // the file is not synced, so a host's crash may damage it
		a.log.Warn("older data files beside current binary logs would go unnoticed at this start", "error", err)
	}
	a.failsafe = newFailsafe(store.Get())
	if a.promises, err = openPromises(cfg.DataDir, a.boot, store.Fresh()); err != nil {
		return nil, errors.Join(err, store.Close())
	}
	a.lease, a.pid = lease.Open(lease.Config{
		Dir: cfg.DataDir, Boot: a.boot, Guard: cfg.Guard, Promised: a.promises.alive, Hurry: func() { poke(a.hurry) }, Alarms: server{a}, Log: a.log,
	}, store.Get())
	a.fencer = lease.Fencer{Lease: a.lease, Database: a.db, Server: server{a}, EndBackups: func() { a.loans.recall(ErrSwitch) }, Log: a.log}
	a.answered = a.started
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

// Ready returns nil if the server answers and a keeper has answered since the start. View.Silence shows a later loss of
// the keepers.
func (a *Agent) Ready() error {
	v := a.View()
	switch {
	case v.Trouble != nil:
		return fmt.Errorf("the database server %s: %w", a.db.Address(), v.Trouble)
	case !v.Reachable:
		return fmt.Errorf("the database server %s was not asked yet", a.db.Address())
	case !v.Heard:
		return errors.New("no keeper has answered yet")
	}
	return nil
}

// View is an agent's status, for health checks and metrics.
type View struct {
	Reachable bool  // the server answers
	Trouble   error // why not
	ReadOnly  bool
	Role      string        // primary, replica or none; empty if unreachable
	Alarm     string        // problems that need an operator
	Heard     bool          // a keeper answered since the start
	Silence   time.Duration // since a keeper answered
	Cloning   bool          // a clone replaces the server's data
	Threads   mysql.Threads
	Failsafe  FailsafeView
	Guard     GuardView
}

// View returns the current status.
func (a *Agent) View() View {
	failsafe := a.viewFailsafe()
	a.mu.Lock()
	defer a.mu.Unlock()
	return View{
		Failsafe:  failsafe,
		Guard:     GuardView{On: a.cfg.Guard != nil, Works: a.lease.Guarded()},
		Reachable: a.state.Reachable, Trouble: a.trouble, ReadOnly: a.state.ReadOnly, Role: roleOf(a.state),
		Alarm: a.alarms(), Heard: a.heard, Silence: time.Since(a.answered),
		Cloning: a.replaced.runs(), Threads: a.state.Replication.Threads(),
	}
}

// remember stores a memory that may have another role or reign. The caller has the turn.
func (a *Agent) remember(m memory.Memory) error {
	was := a.memory.Get()
	if !m.SameReign(was) {
		m.Before = hadBefore(was, m, a.lastState().Replication)
	}
	if err := a.memory.Write(m); err != nil {
		return err
	}
	if m.Lost() && !was.Lost() {
		a.againAsReplica()
	}
	if a.ordered != "" {
		faultpoint.Reach(point(a.ordered, "durable"))
	}
	return nil
}

// setAlarm sets the level's alarm and logs each change. An empty text clears the alarm.
func (a *Agent) setAlarm(text string) { a.replaceAlarm(text, "") }

// setUnfit sets an alarm that bars this server from any promotion.
func (a *Agent) setUnfit(text string) { a.replaceAlarm(text, text) }

// replaceAlarm sets both texts at once, so that no heartbeat calls an unfit server fit between them.
func (a *Agent) replaceAlarm(text, unfit string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.unfit = unfit
	if text == a.alarm {
		return
	}
	if a.alarm = text; text != "" {
		a.log.Error("this server needs a person", "datasource", a.db.Address(), "alarm", text)
	} else {
		a.log.Info("alarm is over", "datasource", a.db.Address())
	}
}

// unfitness is why this server cannot become the primary. The caller holds a.mu.
func (a *Agent) unfitness() string {
	if a.replaced.runs() {
		return underClone
	}
	return cmp.Or(a.warnings[warnUnsupported], a.unfit, a.warnings[warnErrants])
}

// ask reads the server's state and caches it for heartbeats, unless an action changed the server meanwhile.
func (a *Agent) ask(ctx context.Context) (mysql.State, error) {
	bounded, cancel := context.WithTimeout(ctx, a.cfg.StateTimeout)
	defer cancel()
	a.mu.Lock()
	before := a.changes
	a.mu.Unlock()
	state, err := a.db.State(bounded)
	if err != nil && ctx.Err() != nil {
		return state, databaseError(err) // the caller gave up: that says nothing about the server
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.trouble = err
	if err != nil {
		state.Reachable = false
	} else {
		a.identity = state.Identity
		a.heardOf.look(state.Replication)
		a.still.look(time.Now(), state.Commits)
		a.memory.RaiseHighWater(state.Replication)
	}
	switch {
	case err != nil:
		state.DataDir = a.state.DataDir
		a.state = state
	case a.changes == before:
		a.state, a.seen = state, true
		a.unacked.look(state.SemiSync, time.Now())
		if a.dead {
			a.dead, a.wasDead = false, true // the server is back
		}
		if !state.ReadOnly {
			a.lease.Suspect()
		}
	}
	return state, databaseError(err)
}

// lastState returns the cached state.
func (a *Agent) lastState() mysql.State {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.state
}

// acted applies an action's effect to the cached state, which saves a query.
func (a *Agent) acted(change func(*mysql.State)) mysql.State {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.changes++
	a.seen = false
	change(&a.state)
	return a.state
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
	a.mu.Lock()
	alarm, unfit, identity, dead := a.alarms(), a.unfitness(), a.identity, a.dead
	m, highWater := a.memory.WithHighWater()
	a.mu.Unlock()
	if identity == "" {
		identity = m.ServerID
	}
	answer := api.AgentState{
		Address: a.db.Address(), Incarnation: a.incarnation, ServerID: identity, Version: s.Version, ReadOnly: s.ReadOnly, Role: roleOf(s),
		LagSeconds: -1, Prepared: m.Prepared, Stamp: m.Stamp, Alarm: alarm, Unfit: unfit, SemiSync: semiSync(s.SemiSync), Binlog: binlog,
		Alive: s.Reachable && !dead, Dead: dead, Applied: s.GTIDSlavePos, HighWater: highWater.String(), Forgot: m.Forgot,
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

func semiSync(s mysql.SemiSync) string {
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

// GuardView is the guard's status, for metrics.
type GuardView struct {
	On    bool // a guard is configured
	Works bool
}
