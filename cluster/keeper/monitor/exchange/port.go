package exchange

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/zerokeeper/zero/transport/wait"
)

// Port describes the optional port that serves only Zabbix. The keeper also shows the certificate to passive proxies.
type Port struct {
	Address                   string
	CertFile, KeyFile, CAFile string
}

// Validate checks the address, and that the TLS files are given together.
func (p Port) Validate() error {
	if _, _, err := net.SplitHostPort(p.Address); p.Address != "" && err != nil {
		return fmt.Errorf("--zabbix-listen %q: want host:port, such as 0.0.0.0:10051", p.Address)
	}
	if (p.CertFile == "") != (p.KeyFile == "") || (p.CertFile == "") != (p.CAFile == "") {
		return errors.New("give --zabbix-tls-cert-file, --zabbix-tls-key-file and --zabbix-tls-ca-file together")
	}
	return nil
}

// servePort keeps the Zabbix port open while this keeper reaches a leader.
// Zabbix 6.0 tries its next server only when a connection fails. No answer makes it move on.
func (s *Server) servePort(ctx context.Context) {
	for l := s.port; l != nil; l = s.reopenPort(ctx) {
		open, shut := context.WithCancel(ctx)
		var running sync.WaitGroup
		running.Go(func() { s.accept(open, l, nil) })
		s.metrics.portOpen.Set(1)
		for wait.Tick(ctx, s.tick) {
			if _, err := s.fresh.await(ctx, electionTicks*s.tick); err != nil && ctx.Err() == nil {
				s.cfg.Log.Warn("closing the Zabbix port, so that proxies and agents try another keeper", "error", err)
				break
			}
		}
		shut()
		running.Wait()
		s.metrics.portOpen.Set(0)
	}
}

// reopenPort binds the port again once a leader is reachable. It returns nil when ctx ends.
func (s *Server) reopenPort(ctx context.Context) net.Listener {
	var logged time.Time
	for wait.Tick(ctx, s.tick) {
		if _, err := s.fresh.read(ctx); err != nil {
			continue
		}
		l, err := net.Listen("tcp", s.port.Addr().String())
		if err == nil {
			s.cfg.Log.Info("the Zabbix port is open again", "address", l.Addr())
			return l
		}
		if time.Since(logged) > logInterval {
			logged = time.Now()
			s.cfg.Log.Error("cannot reopen the Zabbix port; trying again", "error", err)
		}
	}
	return nil
}
