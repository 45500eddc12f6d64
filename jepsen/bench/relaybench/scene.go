package main

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/zerokeeper/zero/agent/tunnel"
	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/fleet/stage"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport/wire"
)

var routeNames = []string{
	"direct", "service", "haproxy", "splice",
	"tunnel", "tunnel_sni", "frp_stcp", "frp_stcp_nomux", "frp_tcp",
	"tunnel_plain", "frp_stcp_plain", "frp_stcp_nomux_plain", "frp_tcp_plain",
}

const (
	hostName = "bench.test"
	poll     = 20 * time.Millisecond
)

// scene is three keepers, two nodes and the target.
type scene struct {
	plan    *plan
	fleet   *fleet.Fleet
	target  *net.TCPAddr
	nodes   [2]*stage.Node
	clients []client // one at each node, once a tunnel needs them
}

type client struct {
	pid                int
	tunnelID, authCode string
}

func loopback(port int) string { return "127.0.0.1:" + strconv.Itoa(port) }

// inScene runs play with fresh processes.
func (p *plan) inScene(ctx context.Context, play func(*scene) error) (err error) {
	f, err := fleet.New(fleet.Options{BinDir: p.bin, KeepOnFailure: true})
	if err != nil {
		return err
	}
	defer func() {
		if err != nil {
			f.Fail()
		}
		err = errors.Join(err, f.Close())
	}()
	ln, err := (&net.ListenConfig{KeepAlive: -1}).Listen(ctx, "tcp", loopback(0))
	if err != nil {
		return err
	}
	var target sync.WaitGroup
	defer target.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	target.Go(func() { serveTarget(ctx, ln) })
	s := &scene{plan: p, fleet: f, target: ln.Addr().(*net.TCPAddr)}
	if err := s.startNodes(ctx); err != nil {
		return err
	}
	return play(s)
}

func (s *scene) startNodes(ctx context.Context) error {
	if _, err := s.fleet.StartKeepers(ctx, 3); err != nil {
		return err
	}
	for i := range s.nodes {
		n, err := stage.StartNode(ctx, s.fleet, fmt.Sprint("n", i+1), "--register-rate", strconv.Itoa(2*s.plan.clients), "--pprof")
		if err != nil {
			return err
		}
		s.nodes[i] = n
	}
	return nil
}

// route sets up a route and waits until the target answers on it.
func (s *scene) route(ctx context.Context, name string) (r route, err error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	switch name {
	case "direct":
		r.addr = s.target.String()
	case "service":
		r, err = s.service(ctx)
	case "haproxy":
		r, err = s.haproxy(ctx)
	case "splice":
		r, err = s.splice(ctx)
	case "tunnel", "tunnel_sni", "tunnel_plain":
		r, err = s.tunnel(ctx, name)
	default:
		r, err = s.frp(ctx, name, frpModes[name])
	}
	if err == nil {
		err = testkit.Poll(ctx, poll, func(ctx context.Context) error {
			c, err := r.reach(ctx)
			if err != nil {
				return err
			}
			return c.Close()
		})
	}
	if err != nil {
		return r, fmt.Errorf("set up %s: %w", name, err)
	}
	return r, nil
}

func (s *scene) service(ctx context.Context) (route, error) {
	token := rand.Text()
	ref, err := s.fleet.Secret("token", token)
	if err != nil {
		return route{}, err
	}
	if _, err := s.zeroctl(ctx, "service", "put", "bench", "--host", s.target.String(), "--token-ref", ref); err != nil {
		return route{}, err
	}
	request := wire.TrafficRequest{Service: []byte("bench"), Token: []byte(token)}
	frame, err := wire.AppendFrame(nil, wire.OpTraffic, wire.Mask{1, 2, 3, 4}, request.Append(nil))
	return route{addr: s.nodes[0].Addr, prefix: frame, pids: []int{s.nodes[0].PID()}}, err
}

// tunnel adds a transfer to the second node's client. The load enters at the first node's client, or by SNI at the first node.
func (s *scene) tunnel(ctx context.Context, name string) (route, error) {
	for _, n := range s.nodes[len(s.clients):] {
		c, err := s.startClient(ctx, n)
		if err != nil {
			return route{}, err
		}
		s.clients = append(s.clients, c)
	}
	from, to := s.clients[0], s.clients[1]
	ports, err := s.fleet.FreePorts(1)
	if err != nil {
		return route{}, err
	}
	ref, err := s.fleet.Secret(name, to.authCode)
	if err != nil {
		return route{}, err
	}
	r := route{addr: loopback(ports[0]), pids: []int{from.pid, s.nodes[0].PID(), s.nodes[1].PID(), to.pid}}
	listener := []string{"--client", from.tunnelID, "--listen", r.addr}
	switch name {
	case "tunnel_plain":
		listener = append(listener, "--plain")
	case "tunnel_sni":
		listener = []string{"--type", "tls", "--host", hostName}
		r = route{addr: s.nodes[0].Addr, prefix: clientHello(), pids: r.pids[1:]}
	}
	_, err = s.zeroctl(ctx, append([]string{"transfer", "add", name, "--tunnel", to.tunnelID, "--auth-code-ref", ref, "--target", s.target.String()}, listener...)...)
	return r, err
}

// startClient returns once the keepers show the client at the node.
func (s *scene) startClient(ctx context.Context, n *stage.Node) (c client, err error) {
	name := "client-" + n.Name()
	dir := filepath.Join(s.fleet.Dir(), name, "data")
	proc, err := s.fleet.NewProc(fleet.ProcConfig{
		Name: name, Path: filepath.Join(s.plan.bin, "zeroctl"), KillOnClose: true,
		Args: []string{"tunnel", "run", "--node", n.Addr, "--dir", dir, "--allow", s.target.String()},
		Ready: func(ctx context.Context) error {
			id, err := tunnel.ReadIdentity(dir)
			if err != nil {
				return err
			}
			c.tunnelID, c.authCode = id.TunnelID, id.AuthCode
			list, err := s.zeroctl(ctx, "client", "list", "--node", n.Name())
			if err == nil && (c.tunnelID == "" || !strings.Contains(list, c.tunnelID)) {
				return fmt.Errorf("the client is not logged in at %s", n.Name())
			}
			return err
		},
	})
	if err != nil {
		return c, err
	}
	err = proc.Start(ctx)
	c.pid = proc.PID()
	return c, err
}

func (s *scene) zeroctl(ctx context.Context, args ...string) (string, error) {
	result, err := s.fleet.Zeroctl(ctx, args...)
	if err == nil && result.Code != 0 {
		err = fmt.Errorf("zeroctl %s: exit %d: %s", strings.Join(args, " "), result.Code, result.Stderr)
	}
	return result.Stdout, err
}

// firstWrite keeps the first write of a handshake, and then fails the handshake.
type firstWrite struct {
	net.Conn
	data []byte
}

func (w *firstWrite) Write(p []byte) (int, error) {
	w.data = append(w.data, p...)
	return 0, net.ErrClosed
}

// clientHello names hostName. The target skips it, so the load pays for no handshake.
func clientHello() []byte {
	var w firstWrite
	_ = tls.Client(&w, &tls.Config{ServerName: hostName}).Handshake() // fails by design
	return w.data
}
