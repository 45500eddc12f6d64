package main

import (
	"context"
	"fmt"
	"path/filepath"

	"github.com/zerokeeper/zero/jepsen/bench/gauge"
)

const haproxyConf = `global
  maxconn %d
defaults
  mode tcp
  option splice-auto
  timeout connect 5s
  timeout client 1h
  timeout server 1h
listen relay
  bind %s
  server target %s
`

func (s *scene) haproxy(ctx context.Context) (route, error) {
	ports, err := s.fleet.FreePorts(1)
	if err != nil {
		return route{}, err
	}
	addr := loopback(ports[0])
	pid, err := gauge.StartPeer(ctx, s.fleet, "haproxy", addr, fmt.Sprintf(haproxyConf, s.plan.pairs+100, addr, s.target), "haproxy", "-db", "-f")
	return route{addr: addr, pids: []int{pid}}, err
}

// frp gets a warm connection for each worker of a load, and logs no line for a connection.
const (
	frpsConf = `bindAddr = "127.0.0.1"
bindPort = %d
log.level = "error"
transport.tcpMux = %t
transport.maxPoolCount = 16
`
	frpcConf = `serverAddr = "127.0.0.1"
serverPort = %d
log.level = "error"
transport.tcpMux = %t
transport.tls.enable = %t
`
	frpTarget = `transport.poolCount = 16
proxies = [
  {name = "secret", type = "stcp", localPort = %[1]d, secretKey = "bench"},
  {name = "public", type = "tcp", localPort = %[1]d, remotePort = %[2]d},
]
`
	frpVisitor = `visitors = [{name = "visitor", type = "stcp", serverName = "secret", secretKey = "bench", bindPort = %d}]
`
)

// frpMode is a way to run frp. frp's default is TLS with multiplexing.
type frpMode struct {
	visitor  bool // stcp: the load enters at a second client. Otherwise it enters at the server.
	tls, mux bool
}

var frpModes = map[string]frpMode{
	"frp_stcp":             {visitor: true, tls: true, mux: true},
	"frp_stcp_nomux":       {visitor: true, tls: true},
	"frp_tcp":              {tls: true, mux: true},
	"frp_stcp_plain":       {visitor: true, mux: true},
	"frp_stcp_nomux_plain": {visitor: true},
	"frp_tcp_plain":        {mux: true},
}

func (s *scene) frp(ctx context.Context, name string, m frpMode) (r route, err error) {
	ports, err := s.fleet.FreePorts(3)
	if err != nil {
		return r, err
	}
	client := fmt.Sprintf(frpcConf, ports[0], m.mux, m.tls)
	chain := []struct{ program, conf string }{
		{"frps", fmt.Sprintf(frpsConf, ports[0], m.mux)},
		{"frpc", client + fmt.Sprintf(frpTarget, s.target.Port, ports[1])},
		{"frpc", client + fmt.Sprintf(frpVisitor, ports[2])},
	}
	if !m.visitor {
		chain = chain[:2]
	}
	for i, link := range chain {
		r.addr = loopback(ports[i])
		pid, err := gauge.StartPeer(ctx, s.fleet, fmt.Sprint(name, "-", i), r.addr, link.conf, filepath.Join(s.plan.peers, link.program), "-c")
		if err != nil {
			return r, err
		}
		r.pids = append(r.pids, pid)
	}
	return r, nil
}
