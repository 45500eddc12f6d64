package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/cli/daemon"
	"github.com/zerokeeper/zero/cli/internal/link"
	"github.com/zerokeeper/zero/cli/internal/reload"
	"github.com/zerokeeper/zero/proxy/directory"
	"github.com/zerokeeper/zero/proxy/ingress"
	"github.com/zerokeeper/zero/proxy/node"
	"github.com/zerokeeper/zero/proxy/traffic"
	"github.com/zerokeeper/zero/transport"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/newcomers"
	"github.com/zerokeeper/zero/transport/relay"
	"github.com/zerokeeper/zero/transport/stream"
	"github.com/zerokeeper/zero/transport/wait"
)

// frames is everything behind the frame ports: the traffic proxy and the tunnel node.
type frames struct {
	log       hclog.Logger
	listeners []net.Listener
	keepers   *transport.Client // not the MySQL side's, whose heartbeats must never wait behind logins
	directory *directory.Directory
	saved     string // the file of the directory's services
	saves     bool   // that file is in use
	targets   *traffic.Targets
	traffic   *traffic.Proxy
	node      *node.Node
	ingress   *ingress.Server

	owned     chan struct{} // closed when this process has the ports and the data directory
	accepting chan struct{} // closed when it accepts
	release   func()        // ends the saving of services; set before accepting is closed
	succeeds  bool
}

// relayFiles keeps the process below 90 % of its descriptors. It counts 64 for pipes, listeners, keepers and metrics.
func relayFiles(files int) int { return max(files-files/10-64, files/4) }

// openFrames opens the frame ports. The caller must then call serve.
func (o *options) openFrames(ctx context.Context, env *daemon.Env, maxFiles int) (_ *frames, err error) {
	f := &frames{log: env.Log, saved: filepath.Join(o.data, "services.json"), saves: o.frames.savedServices, succeeds: o.process.Succeeds()}
	f.owned, f.accepting = make(chan struct{}), make(chan struct{})
	defer func() {
		if err != nil {
			f.closeListeners()
		}
	}()
	var bound []string
	for i, address := range o.frames.listen {
		ln, err := o.process.ListenAs(fmt.Sprint("frames ", address, " ", count(o.frames.listen[:i], address)),
			func() (net.Listener, error) { return o.network.ListenFramePort(ctx, address) },
			func(ln net.Listener) (net.Listener, error) { return relay.AdoptListener(ln.(*net.TCPListener)) })
		if err != nil {
			return nil, fmt.Errorf("--frame-listen: %w", err)
		}
		f.listeners, bound = append(f.listeners, env.Restrict(address, ln)), append(bound, ln.Addr().String())
	}
	advertised, files := cmp.Or(o.frames.advertise, bound[0]), relay.NewFiles(relayFiles(maxFiles))
	caller := link.Caller{Keepers: o.keepers, Hello: api.HelloRequest{Role: api.RoleNode, ID: o.name}, Logger: env.Log.Named("directory")}
	if f.keepers, err = o.network.Leader(caller, redialMost, nil); err != nil {
		return nil, err
	}
	f.directory = directory.New(f.keepers, env.Log.Named("directory"))
	f.directory.DropWhile(o.network.Revoked)
	if f.node, err = node.New(node.Config{
		ID: o.name, Address: advertised, Dir: o.data, Version: daemon.Version, EnrolKey: o.frames.enrolKey, RegisterRate: o.frames.registerRate,
		Trust: o.network.Trust, RegisterAnybody: o.frames.registerAnybody, Visitors: o.frames.visitors.Config(),
		Directory: f.directory, Files: files, Logger: env.Log.Named("node"),
	}); err != nil {
		return nil, err
	}
	log := env.Log.Named("traffic")
	f.targets = &traffic.Targets{Allow: o.frames.targets, Own: append(bound, advertised), Internal: o.internalPorts(env), Logger: log}
	f.traffic = traffic.New(traffic.Config{Directory: f.directory, Check: f.targets.Check, Files: files, Trust: o.network.Trust, Logger: log})
	dialKeeper := func(ctx context.Context, address string) (net.Conn, error) {
		return o.network.DialAs(ctx, address, api.RoleKeeper)
	}
	sections := &traffic.Sections{From: o.frames.sectionSources, Dial: dialKeeper, Files: files, Logger: env.Log.Named("sections"), Keepers: func() []string {
		if leader := f.keepers.Leader().Address; leader != "" {
			return append([]string{leader}, o.keepers...)
		}
		return o.keepers
	}}
	f.ingress = ingress.New(ingress.Config{
		Traffic: f.traffic.Serve, SecureTraffic: f.traffic.ServeSecure, Express: f.traffic.Express, Sections: sections.Serve,
		Balancers: o.frames.visitors.Balancers(), Files: files, Logger: env.Log.Named("ingress"),
		Tunnel: f.node.ServeTunnel, Plain: f.node.ServePlain, PlainMagic: stream.Magic, TLS: f.node.ServeTLS, HTTP: f.node.ServeHTTP,
	})
	o.process.Add(f.part())
	env.Registry.MustRegister(f.ingress, f.traffic, f.node.Metrics())
	env.Log.Info("serving services and tunnels", "name", o.name, "listen", bound, "advertise", advertised, "http", env.HTTPAddr, "descriptors", files.Left())
	return f, nil
}

// internalPorts lists the addresses that a service may reach only with --allow-targets.
func (o *options) internalPorts(env *daemon.Env) []string {
	list := slices.Clone(o.keepers)
	if env.HTTPAddr != "" {
		list = append(list, env.HTTPAddr)
	}
	if o.zabbix.listen != "" {
		list = append(list, o.zabbix.listen)
	}
	if o.cluster != "" {
		list = append(list, o.mysql)
	}
	return list
}

func (f *frames) closeListeners() {
	for _, ln := range f.listeners {
		_ = ln.Close() // a listener has nothing to flush
	}
}

// serve serves until ctx ends, drains, and stops every part.
func (f *frames) serve(ctx context.Context, drainTimeout time.Duration) {
	live, stop := context.WithCancel(context.WithoutCancel(ctx))
	var running sync.WaitGroup
	f.targets.Refresh(ctx)
	running.Go(func() { f.targets.Run(live) })
	running.Go(func() { f.directory.Run(live) })
	select {
	case <-f.owned:
		f.start(live, &running)
	case <-ctx.Done():
	}
	<-ctx.Done()
	f.drain(drainTimeout)
	stop()
	running.Wait()
	f.ingress.Close()
	f.traffic.Close()
	f.keepers.Close()
}

// count tells the ports of one address apart, which has several only with port 0.
func count(list []string, address string) int {
	return len(slices.DeleteFunc(slices.Clone(list), func(a string) bool { return a != address }))
}

// registerWait bounds how long a successor lets connections wait in the ports' queues for its node's registration.
const registerWait = 2 * time.Second

func (f *frames) start(live context.Context, running *sync.WaitGroup) {
	saving, cancel := context.WithCancel(live)
	saved := make(chan struct{})
	f.release = func() { cancel(); <-saved }
	running.Go(func() {
		defer close(saved)
		if f.saves {
			f.directory.KeepServices(saving, f.saved)
		} else if err := os.Remove(f.saved); err != nil && !errors.Is(err, os.ErrNotExist) {
			f.log.Warn("the saved services stay on disk, and would count again with --saved-services", "error", err)
		}
	})
	running.Go(func() { f.node.Run(live) })
	for began := time.Now(); f.succeeds && !f.node.Registered() && time.Since(began) < registerWait; {
		wait.Sleep(live, 2*time.Millisecond)
	}
	for _, ln := range f.listeners {
		running.Go(func() { f.ingress.Serve(ln) })
	}
	close(f.accepting)
}

// part is the frame ports' share of a reload. Only one process can be the node, so the ports close before the successor starts.
func (f *frames) part() reload.Part {
	accepts := func() bool {
		select {
		case <-f.accepting:
			return true
		default:
			return false
		}
	}
	return reload.Part{
		Check: func() error {
			if !accepts() || !f.node.Registered() {
				return errors.New("the node is not registered with the keepers, so a new process could not serve tunnels")
			}
			return nil
		},
		Release: func() {
			f.node.Evacuate(context.Background())
			f.release()
			f.closeListeners()
			f.node.Withdraw()
		},
		Busy:    func() (int, error) { return f.ingress.Handshakes() + f.traffic.Open() + f.node.Running(), nil },
		Ready:   func(ctx context.Context, _ []string) error { return f.directory.Sync(ctx) },
		Start:   func() error { close(f.owned); return nil },
		Settled: accepts,
	}
}

// drain moves the tunnel clients, closes the ports, and waits for the relays.
func (f *frames) drain(timeout time.Duration) {
	f.log.Info("stopping: running relays may end", "at-most", timeout)
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	f.node.Drain(ctx) // needs the ports until the clients have moved
	f.closeListeners()
	for closed := time.Now(); f.ingress.Handshakes() > 0 && time.Since(closed) < newcomers.Patience || f.traffic.Open()+f.node.Running() > 0; {
		if !wait.Sleep(ctx, 20*time.Millisecond) {
			f.log.Warn("resetting connections after --drain-timeout", "services", f.traffic.Open(), "tunnels", f.node.Running())
			return
		}
	}
}
