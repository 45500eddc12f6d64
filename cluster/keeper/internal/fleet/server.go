package fleet

import (
	"context"
	"sync"
	"sync/atomic"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/wire"
)

// Server answers proxies and agents, and an operator's requests to them.
type Server struct {
	fleet Fleet
	env   *feature.Env
	times Timing
	term  func() uint64
	Observers
	// Withholds reports whether a primary may not become writable yet (R50). It may be nil.
	Withholds func(*fsm.HostGroup) bool
	// CheckKeyDue reports whether a group's login procedures must ask for its check key. It may be nil.
	CheckKeyDue func(*fsm.State, *fsm.HostGroup) bool

	trial atomic.Pointer[addressTrial]
}

// Observers are the components that act on heartbeats. They need the fleet themselves, so the fleet cannot import them.
type Observers struct {
	Stamps   Stamps
	Replicas Replicas
	Configs  Configs
	// Stops returns the verdict on the stop that a server has announced, if there is one. It may be nil.
	Stops func(address string) *api.StopVerdict
}

// Stamps notices that the keepers have forgotten a switch (R25).
type Stamps interface {
	// Heard freezes a host group if the stamp is ahead of the record.
	Heard(ctx context.Context, group string, stamp api.Stamp, by string) error
}

// Replicas knows which servers may have acknowledged writes.
// Admission, Reminder and Confirmed run under the leases' lock: they must not block, or call [Leases] or [Voters].
type Replicas interface {
	// Observe takes an agent's heartbeat before it is answered. An error refuses the heartbeat.
	Observe(ctx context.Context, beat api.AgentHeartbeatRequest) error
	// Admission judges the process of a group's primary (R29). A held primary gets no lease.
	Admission(g *fsm.HostGroup) (a api.Admission, held bool)
	// Reminder returns a position for an agent that lost its high-water mark (R27), otherwise "".
	Reminder(g *fsm.HostGroup, address string) string
	// NoteConfirmed takes the position up to which a proxy has confirmed commits, and Confirmed unites those positions (R39).
	NoteConfirmed(cluster, group string, report api.Confirmed)
	Confirmed(g *fsm.HostGroup) api.Confirmed
}

// Configs brings proxies to the live configuration. Both methods return at once.
type Configs interface {
	// Offer pushes the live version to a proxy whose heartbeat shows another.
	Offer(p *fsm.Proxy, beat api.ProxyHeartbeatRequest)
	// Activate orders a proxy to fetch its configuration and to register again.
	Activate(cluster, id string)
}

// Serve returns the fleet's server.
func (f Fleet) Serve(observers Observers) *Server {
	return &Server{fleet: f, env: f.Leases.env, times: f.Leases.times, term: f.Leases.term, Observers: observers}
}

// Handlers implements feature.Feature.
func (s *Server) Handlers() wire.Handlers {
	return wire.Handlers{
		api.ProxyRegister:   rpc.Handle(s.ProxyRegister, nil),
		api.ProxyUnregister: rpc.Handle(s.ProxyUnregister, []string{"reason"}),
		api.ProxyHeartbeat:  rpc.Handle(s.ProxyHeartbeat, nil),
		api.ClientKill:      rpc.Handle(s.clientKill, []string{"id", "user"}),
		api.AgentHeartbeat:  rpc.Handle(s.AgentHeartbeat, nil),
		api.ProxyActivate:   rpc.Handle(s.proxyActivate, []string{"id"}),
		api.ProxyDrop:       rpc.Handle(s.proxyDrop, []string{"id"}),
		api.AddressTry:      rpc.Handle(s.addressTry, []string{"cluster", "address"}),
		api.AgentLoad:       rpc.Handle(s.agentLoad, []string{"address"}),
		api.AgentBinlog:     rpc.Handle(s.agentBinlog, []string{"address"}),
		api.ServerErrorLog:  rpc.Handle(s.relayToAgent, []string{"address"}),
		api.ServerVariables: rpc.Handle(s.relayToAgent, []string{"address"}),
		api.DebugRelay:      rpc.Handle(s.debugRelay, []string{"role", "name"}),
		api.AgentStateFetch: rpc.Handle(s.agentState, []string{"address"}),

		api.ProxyDigests:     rpc.Handle(s.proxyDigests, []string{"proxy"}),
		api.ProxySessions:    rpc.Handle(s.proxySessions, []string{"proxy"}),
		api.ProxySessionKill: rpc.Handle(s.proxySessionKill, []string{"proxy", "id", "user"}),
	}
}

// Lead implements feature.Feature.
func (s *Server) Lead(ctx context.Context, term uint64) {
	var proving sync.WaitGroup
	proving.Go(func() { s.fleet.Proofs.run(ctx, s.env.Store, s.times) })
	s.fleet.Voters.watch(ctx, term)
	proving.Wait()
}
