package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"path/filepath"
	"strings"
	"sync/atomic"
	"time"

	"github.com/zerokeeper/zero/jepsen/bench/gauge"
	"github.com/zerokeeper/zero/jepsen/fleet"
)

// haproxyConf checks each server as often as zeroproxy probes, and faster when in doubt.
const haproxyConf = `global
  maxconn 200
  stats socket %s level admin
listen db
  bind %s
  mode tcp
  timeout connect 1s
  timeout check 1s
  timeout client 1h
  timeout server 1h
  retries 0
  option httpchk
  http-check send-state
  default-server check port %d inter 250 fastinter 50 downinter 100 fall 3 rise 1 observe layer4 error-limit 1 on-marked-down shutdown-sessions
`

// haproxy routes a peer's clients to a server on which query returns 1. It answers HAProxy's checks itself.
type haproxy struct {
	*system
	query   string
	backups bool // all servers pass the check, and the first is preferred
	writer  atomic.Int32
}

func (h *haproxy) socket() string { return filepath.Join(h.fleet.Dir(), "admin") }

func (h *haproxy) start(ctx context.Context) error {
	ports, err := h.fleet.FreePorts(2)
	if err != nil {
		return err
	}
	h.proxy = fleet.Host{}.Addr(ports[0])
	conf := fmt.Sprintf(haproxyConf, h.socket(), h.proxy, ports[1])
	for i, server := range h.servers {
		conf += "  server " + server.Name() + " " + server.Addr()
		if h.backups && i > 0 {
			conf += " backup"
		}
		conf += "\n"
	}
	h.writer.Store(-1)
	h.background = func(ctx context.Context) error {
		checks := &http.Server{Addr: fleet.Host{}.Addr(ports[1]), Handler: h, ReadTimeout: time.Second}
		defer context.AfterFunc(ctx, func() { checks.Close() })()
		return checks.ListenAndServe()
	}
	_, err = gauge.StartPeer(ctx, h.fleet, "haproxy", h.proxy, conf, "haproxy", "-db", "-f")
	return err
}

func (h *haproxy) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	ctx, cancel := context.WithTimeout(r.Context(), 2*time.Second)
	defer cancel()
	for i, server := range h.servers {
		if !strings.Contains(r.Header.Get("X-Haproxy-Server-State"), "name=db/"+server.Name()) {
			continue
		}
		err := holds(ctx, server, h.query)
		if err == nil && !h.backups && h.writer.Swap(int32(i)) != int32(i) { // like MySQL Router, leave the former primary at once
			err = errors.Join(h.set((i+1)%3, "health down"), h.set((i+2)%3, "health down"))
		}
		if err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		}
		return
	}
	http.NotFound(w, r)
}

// set changes a server through HAProxy's runtime API.
func (h *haproxy) set(server int, to string) error {
	conn, err := net.DialTimeout("unix", h.socket(), time.Second)
	if err != nil {
		return err
	}
	defer conn.Close()
	if err := conn.SetDeadline(time.Now().Add(5 * time.Second)); err != nil {
		return err
	}
	if _, err := fmt.Fprintf(conn, "set server db/%s %s\n", h.servers[server].Name(), to); err != nil {
		return err
	}
	answer, err := io.ReadAll(conn)
	if text := strings.TrimSpace(string(answer)); text != "" {
		return fmt.Errorf("HAProxy refuses %q: %s", to, text)
	}
	return err
}

// behindHAProxy returns the system with a plain TCP relay to its first server. That shows what the replication alone allows.
func (s system) behindHAProxy(ctx context.Context) (*system, error) {
	ports, err := s.fleet.FreePorts(1)
	if err != nil {
		return nil, err
	}
	s.name, s.proxy = s.name+"'s servers behind HAProxy", fleet.Host{}.Addr(ports[0])
	s.relayed = true
	if err := gauge.SysbenchTLSAs(s.fleet.Dir(), s.servers[0]); err != nil {
		return nil, err
	}
	conf := fmt.Sprintf("global\n maxconn 200\nlisten db\n bind %s\n mode tcp\n timeout connect 1s\n timeout client 1h\n timeout server 1h\n server db %s\n",
		s.proxy, s.servers[0].Addr())
	_, err = gauge.StartPeer(ctx, s.fleet, "haproxy", s.proxy, conf, "haproxy", "-db", "-f")
	return &s, err
}
