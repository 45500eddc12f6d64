package agent

import (
	"context"
	"fmt"
	"regexp"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/guard"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/drill"
	"github.com/zerokeeper/zero/transport/wire"
)

// Database is the local database server (package agent/mysql's Server). With another implementation, the agent leaves out
// the work that needs a further method of that Server.
type Database interface {
	Address() string
	State(ctx context.Context) (mysql.State, error)
	Load(ctx context.Context) (mysql.Load, error)
	Binlog(ctx context.Context, role mysql.Role) (mysql.Binlog, error)
	Preflight(ctx context.Context, o mysql.PreflightOptions) ([]mysql.Finding, error)
	Fence(ctx context.Context, o mysql.FenceOptions) (mysql.FenceResult, error)
	SetReadOnly(ctx context.Context) error
	WaitPosition(ctx context.Context, gtid string, timeout time.Duration) error
	Promote(ctx context.Context, may mysql.Permit) (mysql.Promoted, error)
	Follow(ctx context.Context, source mysql.Source) (mysql.Following, error)
	SourceState(ctx context.Context, source mysql.Source) (string, error)
	SaveErrant(ctx context.Context, sourceState, dir string) (path string, err error)
	StopReceiving(ctx context.Context) (mysql.Received, error)
	StandBy(ctx context.Context) error
	Rotate(ctx context.Context, limit uint64) error
	Drain(ctx context.Context, timeout time.Duration) (mysql.Received, error)
	Resume(ctx context.Context) error
	// Semi-sync: whether the agent manages it, and its two sides.
	ManagesSemiSync() bool
	SemiSyncSource(ctx context.Context, on bool) error
	SemiSyncReplica(ctx context.Context, on bool) error
	// AcknowledgeReceived repeats the replica's acknowledgement if commits wait at the source.
	AcknowledgeReceived(ctx context.Context, may mysql.Turn) (mysql.Acknowledged, error)
	// These methods find the server's process, kill it, and confirm its death.
	Attach(ctx context.Context, dataDir string) (mysql.Process, error)
	Kill(ctx context.Context, dataDir string) error
	Dead(ctx context.Context, dataDir string) bool
	// Greets fails when the server does not even greet a new connection.
	Greets(ctx context.Context) error
	// Bypass names the accounts that read_only does not stop, except administrators.
	Bypass(ctx context.Context) ([]string, error)
}

// Link calls the keepers' leader. transport.Client implements it.
type Link interface {
	Call(ctx context.Context, name string, meta wire.Meta, body []byte) (*wire.Response, error)
}

// Config configures an Agent. Zero durations mean the defaults.
type Config struct {
	ID       string // the agent's name
	Zone     string // the host's location; optional
	DataDir  string // holds the agent's memory; not shared
	Version  string
	Database Database
	// ServerConf is an optional file that my.cnf includes and only this agent writes. It sets init_rpl_role=SLAVE once the
	// server has permanently lost the primary role, until it replicates. See MayStart.
	ServerConf string
	// Listen is the host:port that other agents and proxies call when no keeper is reachable. Optional.
	Listen string
	// Guard starts the process that makes the server read-only if the agent dies or hangs. Optional.
	Guard  guard.Start
	Logger hclog.Logger
	// These tell the keepers which tasks the host is set up for.
	CanClone, CanDonate, CanBackup bool

	CallTimeout   time.Duration // of one heartbeat; 3 s
	StateTimeout  time.Duration // of reading the server's state; 2 s
	RoleTimeout   time.Duration // of a role change without an order; 30 s
	RehearseEvery time.Duration // between two attempts at what only a failover or a clone needs; 5 s
}

var validID = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$`)

// Validate refuses a configuration that cannot work.
func (c Config) Validate() error {
	switch {
	case !validID.MatchString(c.ID):
		return fmt.Errorf("agent config: the name %q: want 1 to 64 of A-Z a-z 0-9 . _ -, a letter or digit first", c.ID)
	case c.Zone != "" && !validID.MatchString(c.Zone):
		return fmt.Errorf("agent config: the zone %q: want 1 to 64 of A-Z a-z 0-9 . _ -, a letter or digit first", c.Zone)
	case c.DataDir == "":
		return fmt.Errorf("agent config: no data directory: an agent must remember what it promised")
	case c.Database == nil:
		return fmt.Errorf("agent config: no database")
	case c.CallTimeout < 0 || c.StateTimeout < 0 || c.RoleTimeout < 0:
		return fmt.Errorf("agent config: a timeout is negative")
	}
	if err := drill.ValidateEvery(c.RehearseEvery); err != nil {
		return fmt.Errorf("agent config: %w", err)
	}
	return nil
}

func (c Config) withDefaults() Config {
	if c.Logger == nil {
		c.Logger = hclog.NewNullLogger()
	}
	for _, d := range []struct {
		value  *time.Duration
		preset time.Duration
	}{{&c.CallTimeout, 3 * time.Second}, {&c.StateTimeout, 2 * time.Second}, {&c.RoleTimeout, 30 * time.Second}, {&c.RehearseEvery, drill.DefaultEvery}} {
		if *d.value == 0 {
			*d.value = d.preset
		}
	}
	return c
}
