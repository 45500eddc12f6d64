package agent

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/internal/backuplock"
	"github.com/zerokeeper/zero/agent/internal/binlogcut"
	"github.com/zerokeeper/zero/agent/internal/clients"
	"github.com/zerokeeper/zero/agent/internal/diskwrite"
	"github.com/zerokeeper/zero/agent/internal/failsafe"
	"github.com/zerokeeper/zero/agent/internal/fencewatch"
	"github.com/zerokeeper/zero/agent/internal/health"
	"github.com/zerokeeper/zero/agent/internal/keepers"
	"github.com/zerokeeper/zero/agent/internal/lease"
	"github.com/zerokeeper/zero/agent/internal/optionfiles"
	"github.com/zerokeeper/zero/agent/internal/ownaccounts"
	"github.com/zerokeeper/zero/agent/internal/passwordrotation"
	"github.com/zerokeeper/zero/agent/internal/reconcile"
	"github.com/zerokeeper/zero/agent/internal/rehearsal"
	"github.com/zerokeeper/zero/agent/internal/replication"
	"github.com/zerokeeper/zero/agent/internal/rolelock"
	"github.com/zerokeeper/zero/agent/internal/rolestate"
	"github.com/zerokeeper/zero/agent/internal/shutdown"
	"github.com/zerokeeper/zero/agent/internal/standby"
	"github.com/zerokeeper/zero/agent/internal/statefile"
	"github.com/zerokeeper/zero/agent/internal/suspend"
	"github.com/zerokeeper/zero/agent/internal/tasks"
	"github.com/zerokeeper/zero/agent/internal/tuner"
	"github.com/zerokeeper/zero/agent/internal/upstream"
	"github.com/zerokeeper/zero/transport/access"
	"github.com/zerokeeper/zero/transport/accounts"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wire"
)

// ErrForeign is returned by Open if the data directory belongs to another server's agent.
var ErrForeign = rolestate.ErrForeign

// Agent is one zeroagent. It wires the components below internal, and directs them by the keepers' orders and grants.
type Agent struct {
	cfg         Config
	log         hclog.Logger
	db          driver
	lacks       lacks // the optional operations that Config.Database does not implement
	incarnation string
	handlers    wire.Handlers
	loops       []func(context.Context) // Run gives each a goroutine

	roleLock rolelock.Lock // serializes changes of the server's role and of the memory
	waits    rolelock.Waits
	ordered  string // the order that holds the role lock, empty when none has
	memory   *rolestate.Store
	files    *statefile.Directory

	alarms   *health.Alarms
	archive  atomic.Pointer[func() api.Archive] // nil: no backup storage
	disks    func() *api.Disks                  // nil: nobody measures them
	server   *health.Server
	logins   *health.Logins   // nil: the database tests no logins
	clients  *clients.Watcher // nil: the database has no client view
	lease    *lease.Lease
	fences   *fencewatch.Watch // nil unless the Database is a *mysql.Server
	permit   writePermit
	promises *failsafe.Promises
	failsafe *failsafe.Failsafe
	standby  *standby.Channel

	upstream    *upstream.Watcher     // nil without a real server
	ownAccounts *ownaccounts.Restorer // nil without KeepOwnAccounts

	follower  *replication.Follower
	ignoring  replication.Ignoring
	semiSync  *replication.SemiSync
	restarts  *replication.Restarts
	locks     health.LockQueues
	backlog   health.Backlog
	strangers replication.Strangers
	released  replication.Released
	rehearsal *rehearsal.Rehearsal
	closedLog *shutdown.ClosedLog
	aborted   *shutdown.AbortedStart
	cutter    *binlogcut.Cutter
	tuner     *tuner.Tuner                      // nil without ServeSettings
	checkKey  atomic.Pointer[accounts.CheckKey] // nil: the agent keeps no procedures of logins
	program   optionfiles.Program

	contact    *keepers.Contact
	locator    keepers.Locator
	reconciler *reconcile.Loop
	passwords  *passwordrotation.Host // nil without ServePasswords
	backups    *backuplock.Holders
	suspender  *suspend.Suspender
	reports    tasks.Reports

	witness   lease.Witness // nil: no server outlives its lease
	redoWrite diskwrite.Writer

	beating atomic.Bool    // a heartbeat is in flight
	ahead   sync.WaitGroup // rotateAhead and standByAhead

	mu    sync.Mutex // taken before every component's lock
	lag   int64      // last known replication lag, ms; -1: unknown
	lagAt time.Time  // of the last heartbeat
}

// Open loads an agent's memory and locks the data directory until Close. Errors include ErrForeign, durable.ErrInUse
// and durable.ErrDamaged.
func Open(cfg Config) (*Agent, error) { return open(cfg, time.Now) }

// Run watches the server, sends heartbeats, applies grants and enforces the lease until ctx ends. The loops are
// independent, so a hung server delays neither heartbeats nor its own kill. Call Run once.
func (a *Agent) Run(ctx context.Context, link Link) {
	a.contact.SetLink(link)
	var all sync.WaitGroup
	for _, loop := range a.loops {
		all.Go(func() { loop(ctx) })
	}
	a.beat(ctx, link)
	all.Wait()
	a.ahead.Wait()
	a.redoWrite.Wait()
	a.lease.AwaitSaved()
	a.semiSync.Wait()
	a.lease.DismissGuard(a.memory.Get(), a.server.State().SemiSync)
}

// Close unlocks the data directory. Call it after Run has returned.
func (a *Agent) Close() error {
	err := a.lease.Close()
	a.files.Close()
	return errors.Join(err, a.memory.Close())
}

// Handler answers the keepers' orders.
func (a *Agent) Handler() wire.Handler {
	return access.Guard(access.JudgeOrder, a.handlers, a.cfg.Logger)
}

// Hello introduces the agent to a keeper.
func (a *Agent) Hello() api.HelloRequest {
	return api.HelloRequest{Version: api.ProtocolVersion, Role: api.RoleAgent, ID: a.cfg.ID, Incarnation: a.incarnation, Address: a.db.Address()}
}

// DataDir is the server's data directory, empty if it was never seen.
func (a *Agent) DataDir() string { return a.server.DataDir() }
