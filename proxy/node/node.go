package node

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/proxy/directory"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/auth"
	"github.com/zerokeeper/zero/transport/relay"
	"github.com/zerokeeper/zero/transport/stream"
	"github.com/zerokeeper/zero/transport/trust"
	"github.com/zerokeeper/zero/transport/tunnel"
	"github.com/zerokeeper/zero/transport/wait"
)

// DefaultRegisterRate is the default of [Config.RegisterRate].
const DefaultRegisterRate = 60

const (
	writeTimeout   = 5 * time.Second        // of a write to the keepers
	recheckTimeout = 500 * time.Millisecond // of asking the leader before a stream is refused
	moveTimeout    = 15 * time.Second       // how long a drain waits for clients that do not move
)

// Config configures a [Node].
type Config struct {
	ID           string
	Address      string // host:port that clients and other nodes dial
	Version      string // of the program
	Dir          string // holds the node's key
	EnrolKey     string // a registration shows this or a join token; empty: anybody may register, unless the fleet is closed
	RegisterRate int    // registrations a minute from one source

	Trust           *trust.Holder // the node's identity in the fleet; may be nil
	RegisterAnybody bool          // without EnrolKey, anybody may register even in a closed fleet

	Visitors *Visitors // nil: the node opens no ports and admits no users

	Directory *directory.Directory // the caller runs it
	Files     *relay.Files         // pays for the connections to other nodes, and for the visitors of ports
	Logger    hclog.Logger         // nil: quiet
}

// Node is a tunnel node. Its Serve methods are handlers for package ingress.
type Node struct {
	cfg Config
	dir *directory.Directory
	log hclog.Logger
	tls *tls.Config

	credentials credentials

	ctx      context.Context // of every connection; ends with Run
	stop     context.CancelFunc
	stopping atomic.Bool

	online   context.Context // ends with Withdraw
	withdraw context.CancelFunc
	offline  chan struct{} // closed when the registration has ended

	registration *registration
	logins       *logins
	processes    *processes
	listeners    *listeners
	peers        *peers
	flows        *flows
	web          *web
	ports        *ports
	users        sync.Map // terminal id to *user
	streams      stream.Server
	metrics      *metrics

	newcomers *quota // registrations, by source
	guessers  *quota // auth codes, by source
	warnings  *quota // log lines, by subject
}

// New loads or creates the node's key. The node goes online in [Node.Run].
func New(cfg Config) (*Node, error) {
	if cfg.ID == "" || cfg.Address == "" || cfg.Dir == "" || cfg.Directory == nil || cfg.RegisterRate < 0 {
		return nil, errors.New("node config: ID, Address, Dir and Directory are required, and RegisterRate must not be negative")
	}
	cert, err := auth.Pinned(filepath.Join(cfg.Dir, "node.pem"))
	if err != nil {
		return nil, fmt.Errorf("node %s: %w", cfg.ID, err)
	}
	if cfg.Logger == nil {
		cfg.Logger = hclog.NewNullLogger()
	}
	cfg.Visitors = cmp.Or(cfg.Visitors, new(Visitors))
	shown := credentials{own: cert, fleet: cfg.Trust}
	n := &Node{
		cfg: cfg, credentials: shown, dir: cfg.Directory, log: cfg.Logger,
		tls: &tls.Config{
			MinVersion:                  tls.VersionTLS13,
			GetCertificate:              shown.show,
			NextProtos:                  []string{stream.ALPNSeal, stream.ALPN, tunnel.ALPN},
			ClientAuth:                  tls.RequestClientCert, // only nodes show a certificate
			SessionTicketsDisabled:      true,
			DynamicRecordSizingDisabled: true,
		},
		logins:    newLogins(),
		processes: &processes{dir: cfg.Directory, byClient: make(map[string][]*process)},
		listeners: newListeners(),
		peers:     newPeers(cfg, shown),
		newcomers: newQuota(cmp.Or(cfg.RegisterRate, DefaultRegisterRate)),
		guessers:  newQuota(connectRate),
		warnings:  newQuota(10),
	}
	n.ctx, n.stop = context.WithCancel(context.Background())
	n.online, n.withdraw = context.WithCancel(context.Background())
	n.offline = make(chan struct{})
	n.registration = newRegistration(cfg, auth.Fingerprint(cert.Leaf), n.logins.wakeAll)
	n.flows = &flows{ctx: n.ctx, dir: n.dir, byID: make(map[string]*flow)}
	n.web = newWeb(n)
	n.ports = newPorts(n)
	n.metrics = newMetrics(n)
	return n, nil
}

// Run keeps the node online until ctx ends. It then cuts all connections and tells the keepers. Call Run once.
func (n *Node) Run(ctx context.Context) {
	defer n.dir.Subscribe(n.follow)()
	n.ports.begin()
	var wg sync.WaitGroup
	wg.Go(func() {
		defer close(n.offline)
		registered, end := context.WithCancel(ctx)
		defer end()
		defer context.AfterFunc(n.online, end)()
		n.registration.keep(registered)
	})
	wg.Go(func() { n.registration.watch(ctx) })
	wg.Go(func() { n.logOutOrphans(ctx) })
	wg.Go(func() { n.followRoster(ctx) })
	wg.Go(func() { n.reportListeners(ctx) })
	wg.Go(func() { n.watchPeers(ctx) })
	wg.Go(n.web.run)
	<-ctx.Done()
	n.stop()
	n.ports.close()
	n.peers.close()
	n.ports.streams.Wait()
	wg.Wait()
}

// follow passes a change of the directory to the parts that it concerns. It does not block.
func (n *Node) follow(u directory.Update) {
	n.flows.follow(u)
	n.listeners.follow(u)
	n.ports.follow(u.Transfers)
	for _, change := range u.Transfers {
		if change.New != nil {
			n.logins.check(change.New)
		}
		for _, t := range []*api.Transfer{change.Old, change.New} {
			if t != nil {
				n.logins.wake(t.ListenClientID)
				n.logins.wake(t.TargetClientID)
			}
		}
	}
	for _, change := range u.Clients {
		id := cmp.Or(change.New, change.Old).ClientID
		n.logins.wake(id)
		n.processes.follow(id)
		if change.New == nil {
			n.logins.closeStandby(id)
		} else if change.New.Login == nil {
			n.logins.alarmStandby(id)
		} else if n.orphaned(change.New) {
			signal(n.logins.orphans)
		}
	}
	if len(u.Nodes) > 0 {
		n.peers.prune()
		n.logins.wakeAll()
	}
}

// Ready returns nil if the node wants new connections. The node stays ready during an outage of the keepers.
func (n *Node) Ready() error {
	switch conflict := n.registration.conflict.Load(); {
	case conflict != nil:
		return errors.New(*conflict)
	case n.draining():
		return errors.New("the node is draining")
	case n.registration.current() == nil:
		return errors.New("the node is not registered with the keepers")
	}
	return nil
}

func (n *Node) draining() bool {
	self := n.dir.Node(n.cfg.ID)
	return n.stopping.Load() || self != nil && self.Draining
}

func available(node *api.Node) bool { return node.Online() && !node.Draining }

// others returns the available nodes besides this node.
func (n *Node) others() []*api.Node {
	return slices.DeleteFunc(slices.Clone(n.dir.Nodes()), func(o *api.Node) bool { return o.NodeID == n.cfg.ID || !available(o) })
}

// Running returns the number of running streams and HTTP requests.
func (n *Node) Running() int { return int(n.metrics.running.Load()) }

// Drain moves the clients to other nodes before a shutdown. It returns once the listeners may close, or when ctx ends.
// Clients that cannot move keep their node while any stream runs.
func (n *Node) Drain(ctx context.Context) {
	n.ports.close()
	n.stopping.Store(true)
	n.logins.wakeAll()
	n.web.server.SetKeepAlivesEnabled(false)
	for start := time.Now(); ; {
		clients, streams := n.logins.count(), n.Running()
		moving := clients > 0 && len(n.others()) > 0 && time.Since(start) < moveTimeout
		if clients == 0 || !moving && streams == 0 {
			return
		}
		if !wait.Sleep(ctx, 20*time.Millisecond) {
			n.log.Warn("the drain ran out of time", "clients", clients, "streams", streams)
			return
		}
	}
}

// recheck reports whether holds is true, now or after catching up with the leader.
// Without an answer from the leader, the local rows decide.
func (n *Node) recheck(holds func() bool) bool {
	if holds() {
		return true
	}
	n.catchUp(n.ctx)
	return holds()
}

func (n *Node) catchUp(ctx context.Context) {
	if n.registration.silence() > doubtAfter {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, recheckTimeout)
	defer cancel()
	if err := n.dir.Sync(ctx); err != nil {
		n.log.Debug("cannot catch up with the leader", "error", err)
	}
}

// warn logs an event that peers can cause at will. Each subject gets a few lines a minute.
func (n *Node) warn(subject, msg string, args ...any) {
	if n.ctx.Err() == nil && n.warnings.take(subject, time.Now()) {
		n.log.Warn(msg, args...)
	}
}

// signal fills a channel of capacity 1.
func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
