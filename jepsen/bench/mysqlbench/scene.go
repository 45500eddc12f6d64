package main

import (
	"context"
	"fmt"
	"net"
	"strconv"
	"time"

	"github.com/zerokeeper/zero/jepsen/bench/gauge"
	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/fleet/stage"
)

// way is how a client reaches the server.
type way struct {
	name string
	addr string
	pid  int // of the proxy; 0: there is none
}

// passesTLS reports whether the client must encrypt, so that the server's connection is encrypted. zeroproxy does that itself.
func (w way) passesTLS() bool { return w.name != zero && w.name != other }

// scene is one server and the ways to it.
type scene struct {
	*stage.Stage
	ways []way
}

// haproxyConf is HAProxy in TCP mode with its defaults; it needs timeouts.
const haproxyConf = `global
  maxconn 1000
defaults
  mode tcp
  timeout connect 5s
  timeout client 1h
  timeout server 1h
listen mysql
  bind 127.0.0.1:%d
  server db %s
`

// set starts a server, the proxies, and makes sysbench's tables.
func (p *plan) set(ctx context.Context, f *fleet.Fleet) (*scene, error) {
	cert, err := gauge.Certificate(f.Dir())
	if err != nil {
		return nil, err
	}
	args := []string{"--pprof", "--tls-cert", cert}
	st, err := stage.Set(ctx, f, stage.Config{
		Proxies: 1, Servers: 1, ProxyArgs: args, AppConnections: max(p.idle, 1000),
		Switch:     []string{"auto_failover: false"}, // there is no replica
		ServerArgs: []string{fmt.Sprint("--max-connections=", 2*p.idle+1000)},
	})
	if err != nil {
		return nil, err
	}
	// Keep the disk out of the measurement. A fleet with these settings is not healthy, so they come after its start.
	if err := st.Servers[0].Exec(ctx, "SET GLOBAL sync_binlog=0, GLOBAL innodb_flush_log_at_trx_commit=2"); err != nil {
		return nil, err
	}
	if err := gauge.SysbenchTLSAs(f.Dir(), st.Servers[0], cert); err != nil {
		return nil, err
	}
	s := &scene{Stage: st}
	haproxy, err := startHAProxy(ctx, f, st.Servers[0].Addr())
	if err != nil {
		return nil, err
	}
	s.ways = []way{{name: direct, addr: st.Servers[0].Addr()}, haproxy, {name: zero, addr: st.Proxies[0].MySQL(), pid: st.Proxies[0].PID()}}
	relay, err := startBare(ctx, f, st.Servers[0].Addr())
	if err != nil {
		return nil, err
	}
	s.ways = append(s.ways, relay)
	if p.router != "" {
		w, err := startRouter(ctx, f, p.router, st.Servers[0].Addr())
		if err != nil {
			return nil, err
		}
		s.ways = append(s.ways, w)
	}
	if p.with != "" {
		proxy, err := f.StartProxy(ctx, fleet.ProxyConfig{Name: other, Cluster: stage.Cluster, Process: fleet.Process{Path: p.with}, Args: args})
		if err != nil {
			return nil, err
		}
		s.ways = append(s.ways, way{name: other, addr: proxy.MySQL(), pid: proxy.PID()})
	}
	if _, err := s.sysbench(ctx, s.ways[0], point{script: "oltp_read_write", threads: 1}, 0, "prepare"); err != nil {
		return nil, err
	}
	return s, nil
}

func startHAProxy(ctx context.Context, f *fleet.Fleet, server string) (way, error) {
	ports, err := f.FreePorts(1)
	if err != nil {
		return way{}, err
	}
	addr := net.JoinHostPort("127.0.0.1", strconv.Itoa(ports[0]))
	pid, err := gauge.StartPeer(ctx, f, haproxy, addr, fmt.Sprintf(haproxyConf, ports[0], server), "haproxy", "-db", "-f")
	return way{name: haproxy, addr: addr, pid: pid}, err
}

// restartProxy resets zeroproxy's memory use.
func (s *scene) restartProxy(ctx context.Context) (pid int, err error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	if err := s.Proxies[0].Restart(ctx); err != nil {
		return 0, err
	}
	return s.Proxies[0].PID(), nil
}
