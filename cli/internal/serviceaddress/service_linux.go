package serviceaddress

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/netip"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	// proxyLost is how long a proxy may be silent. systemd restarts a crashed one sooner.
	proxyLost = 3 * time.Second
	// idleExit ends the service on a host without the address whose proxy is silent. The socket starts it again.
	idleExit = 10 * time.Second
	// maxOrders allows for the address and a trial.
	maxOrders = 2
)

// service is zeroaddress.
type service struct {
	log    hclog.Logger
	wish   atomic.Pointer[wish] // nil: none since the last round
	answer atomic.Pointer[answer]
	posts  map[netip.Addr]*post
}

// Serve carries out the wishes that arrive at ln, until ctx ends or nothing is left to do. It closes ln.
func Serve(ctx context.Context, ln net.Listener, log hclog.Logger) (err error) {
	var accepting sync.WaitGroup
	defer accepting.Wait()
	defer ln.Close()
	left, err := os.ReadDir(runDir)
	for _, entry := range left {
		if ip, notIP := netip.ParseAddr(entry.Name()); notIP == nil {
			err = errors.Join(err, sweep(ip))
		}
	}
	if err != nil {
		return err
	}
	s := &service{log: log, posts: map[netip.Addr]*post{}}
	s.answer.Store(&answer{KnowsRedirect: true})
	accepting.Go(func() { s.accept(ln) })
	defer s.round(wish{}, nil)
	var w wish
	for silent := time.Duration(0); (silent < idleExit || s.holds()) && wait.Sleep(ctx, tick); silent += tick {
		if next := s.wish.Swap(nil); next != nil {
			w, silent = *next, 0
		}
		if silent >= proxyLost {
			w.Fitness = 0
		}
		local, err := localIPs()
		if err != nil {
			log.Error("cannot read this host's addresses", "error", err)
			continue
		}
		s.round(w, local)
	}
	return nil
}

func (s *service) holds() bool {
	return slices.ContainsFunc(s.answer.Load().Reports, func(r api.AddressReport) bool { return r.State == api.AddressHeld })
}

func (s *service) accept(ln net.Listener) {
	for {
		conn, err := ln.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err == nil {
			err = s.reply(conn)
		}
		if err != nil {
			s.log.Warn("a call of the proxy has failed", "error", err)
			time.Sleep(tick / 10)
		}
	}
}

func (s *service) reply(conn net.Conn) error {
	defer conn.Close()
	w := new(wish)
	if err := errors.Join(conn.SetDeadline(time.Now().Add(callTimeout)), json.NewDecoder(io.LimitReader(conn, maxMessage)).Decode(w)); err != nil {
		return err
	}
	s.wish.Store(w)
	return json.NewEncoder(conn).Encode(s.answer.Load())
}

func (s *service) round(w wish, local []netip.Addr) {
	a := answer{KnowsRedirect: true}
	ordered := map[netip.Addr]*post{}
	for _, order := range w.Orders[:min(len(w.Orders), maxOrders)] {
		at, err := netip.ParseAddrPort(order.Address)
		ip := at.Addr()
		if err != nil || ip.Zone() != "" || ordered[ip] != nil {
			continue
		}
		p := s.posts[ip]
		if p == nil {
			p = &post{ip: ip, peers: peers{}, stranded: stranded{}}
		}
		before, faulty := p.report(order), p.fault != nil
		p.redirect.keep(ip, w.Redirect && !order.Trial && p.conn != nil && at.Port() != serverPort) // before the address comes
		p.round(order, w, local)
		better := p.peers.any(func(other peer) bool { return other.isSpare() && other.fitness >= w.Fitness && !other.besidePrimary })
		if err := p.resetStranded(slices.Contains(local, ip)); err != nil {
			s.log.Warn("clients may not learn that the virtual IP has moved", "address", ip, "error", err)
		}
		if err := p.usage.watch(at, p.role == holds, w.BesidePrimary && better); err != nil {
			s.log.Warn("cannot look for clients that bypass the proxy", "address", ip, "error", err)
		}
		report := p.report(order)
		if report.State != before.State || p.fault != nil && !faulty {
			s.log.Info("virtual IP", "address", ip, "state", report.State, "trial", order.Trial, "fault", p.fault)
		}
		ordered[ip], a.Reports = p, append(a.Reports, report)
		if p.role == holds {
			a.Passable, a.Outranked, a.Misplaced = p.peers.any(peer.isSpare), p.peers.any(peer.outranks), p.usage.unused
		}
	}
	for ip, p := range s.posts {
		if ordered[ip] != nil {
			continue
		}
		if err := p.close(); err != nil {
			s.log.Error("cannot give up a virtual IP", "address", ip, "error", err)
		}
	}
	s.posts = ordered
	s.answer.Store(&a)
}
