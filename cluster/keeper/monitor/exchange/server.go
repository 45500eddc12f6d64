package exchange

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/zabbix"
)

// Cluster is the replicated state. Its methods work on followers too.
type Cluster interface {
	// State returns this keeper's state, however old.
	State() *fsm.State
	// Fresh returns State once it holds everything that was committed before the call.
	Fresh(context.Context) (*fsm.State, error)
	// Report stores a report durably, and counts the records that it skipped. An empty report costs nothing.
	// Report limits the rate of registrations without a proxy, because anybody can cause them.
	Report(context.Context, fsm.MonitorReport) (dropped int, err error)
	// Claim marks pending tasks as sent, if the proxy still has the permission. No two calls return the same task.
	Claim(ctx context.Context, proxy string, ids []uint64) ([]*fsm.MonitorTask, error)
}

// History stores the values (package history's Store).
type History interface {
	// Append returns nil when the values are durable on a majority.
	Append(context.Context, []api.HistoryValue) error
	// Accepting returns an error while proxies should hold back their values.
	Accepting() error
	// Positions returns how far the logs of the items have been read.
	Positions(ctx context.Context, items []uint64) (map[uint64]api.HistoryLog, error)
}

// Gate decides who may use the port that Zabbix shares with zero's own programs.
type Gate interface {
	// Admit is asked for each request. The caller gets an error's text as its answer.
	Admit(remote net.Addr) error
}

// Config configures a [Server]. Cluster, History and Log are required.
type Config struct {
	Cluster       Cluster
	History       History
	Log           hclog.Logger
	Port          Port
	SecretsDir    string // holds the files that macros and tasks name
	AllowCommands bool   // proxies with the permission may be sent commands
	MaxFrame      int    // bytes of a proxy's uncompressed message that are in memory at once; 0 means 64 MiB
	Gate          Gate   // of Serve's shared listener; nil admits everybody
}

// Validate checks the operator's settings. It reads no files.
func (c Config) Validate() error {
	if c.MaxFrame != 0 && (c.MaxFrame < 1<<20 || c.MaxFrame > 1<<30) {
		return fmt.Errorf("--zabbix-max-frame is %d bytes: want 1 MiB to 1 GiB", c.MaxFrame)
	}
	return c.Port.Validate()
}

// Server is one keeper's side of the Zabbix protocol. It is a prometheus.Collector.
type Server struct {
	cfg         Config
	tick        time.Duration // between polls of a passive proxy, and between checks of the majority
	port        net.Listener  // as New bound it; nil without Port.Address
	credentials *credentials  // nil without TLS
	metrics     *metrics
	fresh       *freshReader
	contacts    *contacts

	// Addresses on a proxy's allow-list have their own lane, so other callers cannot starve the proxies.
	proxies, others *lane
	building        semaphore // of configurations

	sessions sessions
	backlogs backlogs
	unserved unserved
	switches switchYield
	arrivals uniqueClock
	spaced   sync.Map // the names of the secrets whose trailing space is logged
}

// New reads the certificates and binds the Zabbix port, if they are configured.
func New(cfg Config) (*Server, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	maxFrame := cmp.Or(cfg.MaxFrame, zabbix.DefaultMaxSize)
	s := &Server{
		cfg:      cfg,
		tick:     time.Second,
		metrics:  newMetrics(),
		fresh:    &freshReader{cluster: cfg.Cluster, turn: make(semaphore, 1)},
		contacts: newContacts(cfg.Cluster.State, cfg.Log),
		proxies:  newLane(maxFrame),
		others:   newLane(maxFrame / 4),
		building: make(semaphore, 2),
		switches: switchYield{served: make(map[string]uint64)},
	}
	var err error
	if cfg.Port.CertFile != "" {
		if s.credentials, err = loadCredentials(cfg.Port, cfg.Log); err != nil {
			return nil, err
		}
	}
	if cfg.Port.Address != "" {
		if s.port, err = net.Listen("tcp", cfg.Port.Address); err != nil {
			return nil, fmt.Errorf("--zabbix-listen: %w", err)
		}
	}
	return s, nil
}

// Serve answers requests on shared and on the Zabbix port until ctx ends. shared may be nil.
// Serve closes both listeners and waits for their connections. Call it once.
func (s *Server) Serve(ctx context.Context, shared net.Listener) {
	var running sync.WaitGroup
	if shared != nil {
		running.Go(func() { s.accept(ctx, shared, s.cfg.Gate) })
	}
	if s.port != nil {
		running.Go(func() { s.servePort(ctx) })
	}
	running.Wait()
}

// Close frees the Zabbix port of a server that never served.
func (s *Server) Close() {
	if s.port != nil {
		s.port.Close()
	}
}

// Contacts returns what this keeper remembers about the configured proxies, and about other callers that it refused.
func (s *Server) Contacts() (known, unknown []api.MonitorContact) { return s.contacts.list() }
