package core

import (
	"context"
	"maps"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/internal/statefile"
	"github.com/zerokeeper/zero/transport/resolve"
)

// sourceNameKept outlasts the time between Addressed and the change of the source.
const sourceNameKept = 10 * time.Minute

// Addressed returns src as the server must be given it. A server resolves its source's name itself, and remembers no
// address. So while DNS fails it gets the last good address, if the right server answers there.
// Session.Replication still reports the name, because that is what agents and keepers compare.
func (s *Server) Addressed(ctx context.Context, src Source) Source {
	s.sourceNames.set(src.Address(), "") // an IP address in the configuration stands for itself
	server, known := s.namedServer(src.Address())
	if !known || src.Address() == s.Cfg.Address {
		return src
	}
	if answer, err := resolve.Lookup(ctx, src.Host); err != nil || answer.Failure == nil {
		s.named.Store(src.Address(), namedServer{identity: server.identity, resolves: err == nil})
		return src
	}
	ip, err := s.usableAddress(ctx, src)
	if err != nil {
		s.Log.Warn("the source's name does not resolve, and replication cannot use its last good address", "source", src.Address(), "error", err)
		return src
	}
	name := src.Host
	src.Host = ip
	s.sourceNames.set(src.Address(), name)
	return src
}

// usableAddress returns the IP address at which src answers.
func (s *Server) usableAddress(ctx context.Context, src Source) (string, error) {
	r, err := s.DialSource(ctx, src.Host, src.Port)
	if err != nil {
		return "", err
	}
	r.End()
	ip, _, err := net.SplitHostPort(r.route.Address)
	if err != nil {
		return "", err
	}
	if r, err = s.DialSource(ctx, ip, src.Port); err == nil { // a verified certificate must name the address too
		r.End()
	}
	return ip, err
}

// nameSource replaces an address of Addressed by its name, and sets Readdress. A lagging replica keeps a working
// address, because it would receive nothing while it applies its relay log for the change.
func (s *Server) nameSource(r *Replication) {
	if r == nil {
		s.sourceNames.inUse("")
		return
	}
	name := s.sourceNames.inUse(r.Source())
	if name != "" {
		r.SourceHost = name
	}
	server, known := s.namedServer(r.Source())
	if connecting := r.Connecting(); name == "" {
		r.Readdress = known && !server.resolves && connecting
	} else {
		r.Readdress = server.resolves && (connecting || r.SecondsBehind == 0)
	}
}

// silentDNSFindings refuses a planned switch that would hold writes until the resolver gives up. A semi-sync IO thread of
// MariaDB connects to its source once more when it stops, and nothing interrupts that lookup.
func (s *Server) silentDNSFindings(r *Replication) []Finding {
	silent := func(e *net.DNSError) bool { return e.Name == r.SourceHost && e.IsTimeout }
	if s.Flavor() != MariaDB || !s.Cfg.SemiSync || s.sourceNames.replaced.Load() || !slices.ContainsFunc(resolve.Failing(), silent) {
		return nil
	}
	return []Finding{{Rule: RuleSource, Input: r.Source(), Detail: "no name server answers on the candidate's host, so STOP SLAVE would hold writes " +
		"until the resolver gives up: repair DNS, or put " + r.SourceHost + " into /etc/hosts on the replicas' hosts"}}
}

// sourceNames remembers which host names the addresses of Addressed stand for. Without its file, a restarted agent would
// take such a replica for one that follows another server.
type sourceNames struct {
	path string // empty: the memory ends with the process
	log  hclog.Logger

	replaced atomic.Bool // the present source is such an address

	mu    sync.Mutex
	names map[string]string // by IP address and port; nil until the file was read
	added time.Time         // of the newest name
}

// set records the name for an address. An empty name forgets the address.
func (n *sourceNames) set(address, name string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.load()
	if name != "" {
		n.added = time.Now()
	}
	if n.names[address] == name {
		return
	}
	n.names[address] = name
	if name == "" {
		delete(n.names, address)
	} else {
		n.log.Warn("the source's name does not resolve: replication gets its last good address until DNS works", "source", name, "address", address)
	}
	n.store()
}

// inUse returns the name for the server's present source, or "". It forgets other addresses after sourceNameKept.
func (n *sourceNames) inUse(address string) string {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.load()
	if before := len(n.names); time.Since(n.added) > sourceNameKept {
		maps.DeleteFunc(n.names, func(a, _ string) bool { return a != address })
		if len(n.names) < before {
			n.store()
		}
	}
	n.replaced.Store(n.names[address] != "")
	return n.names[address]
}

func (n *sourceNames) load() {
	if n.names != nil {
		return
	}
	n.names = map[string]string{}
	if n.path == "" {
		return
	}
	var stored map[string]string
	if _, err := statefile.SourceNames.At(n.path).Read(&stored); err != nil {
		n.log.Warn("a source that was set by its address during a DNS outage counts as another server until DNS works", "error", err)
	}
	maps.Copy(n.names, stored)
	n.added = time.Now()
}

// store leaves a failed write to be repeated, because a full disk must not keep a replica from acknowledging.
func (n *sourceNames) store() {
	if n.path == "" {
		return
	}
	if err := statefile.SourceNames.At(n.path).Write(n.names); err != nil {
		n.log.Warn("a restart of this agent may forget which name the source's address stands for", "error", err)
	}
}
