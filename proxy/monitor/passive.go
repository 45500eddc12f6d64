package monitor

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/zerokeeper/zero/transport/wait"
	"github.com/zerokeeper/zero/transport/zabbix"
)

const (
	// maxCallers limits the connections of a passive proxy. A Zabbix server uses one connection at a time.
	maxCallers = 8
	// pollPatience is how long the server may be absent before a warning. By default a server polls each second.
	pollPatience = 2 * time.Minute
)

// runPassive answers the server until ctx ends.
func (r *Reporter) runPassive(ctx context.Context) {
	serving := condition{log: r.cfg.Logger, bad: "cannot serve a connection to the Zabbix port"}
	var running sync.WaitGroup
	for range maxCallers {
		running.Go(func() {
			for ctx.Err() == nil {
				if err := r.accept(ctx); err != nil && ctx.Err() == nil {
					serving.set(err)
				}
			}
		})
	}
	for wait.Sleep(ctx, pollPatience) {
		if !r.polled.Swap(false) {
			r.delivering.set(fmt.Errorf("no server has asked for data in %v: check the passive proxy's interface in Zabbix", pollPatience))
		}
	}
	_ = r.cfg.Listener.Close() // a listener has nothing to flush
	running.Wait()
}

// accept serves one connection.
func (r *Reporter) accept(ctx context.Context) error {
	tcp, err := r.cfg.Listener.Accept()
	if err != nil {
		wait.Sleep(ctx, time.Second)
		return err
	}
	conn := tcp
	if r.cfg.TLS != nil {
		conn = tls.Server(tcp, r.cfg.TLS)
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = tcp.Close() })() // interrupts the request
	peer, err := netip.ParseAddrPort(conn.RemoteAddr().String())
	if err != nil || !slices.ContainsFunc(r.cfg.From, func(p netip.Prefix) bool { return p.Contains(peer.Addr().WithZone("")) }) {
		return fmt.Errorf("%s is not in --zabbix-from", conn.RemoteAddr())
	}
	if err := r.answer(conn); err != nil {
		return fmt.Errorf("%s: %w", peer, err)
	}
	return nil
}

func (r *Reporter) answer(conn net.Conn) error {
	if err := conn.SetWriteDeadline(time.Now().Add(frameTimeout)); err != nil { // the first read of TLS also writes
		return err
	}
	frame, err := r.limits.Receive(conn)
	if errors.Is(err, io.EOF) { // a port check
		return nil
	} else if err != nil {
		return err
	}
	defer frame.Release()
	asked, err := zabbix.Parse(frame.Body)
	if err != nil {
		return err
	}
	switch asked.Request {
	case zabbix.ProxyConfig:
		return r.takeConfig(conn, asked)
	case zabbix.ProxyData:
		r.polled.Store(true)
		r.dialect.polled(time.Now())
		r.delivering.set(r.offer(conn, r.outbox.report(time.Now(), true)))
	case zabbix.ProxyTasks:
		r.delivering.set(r.offer(conn, r.outbox.taskReport(time.Now())))
	default:
		return fmt.Errorf("zeroproxy does not serve the request %.40q", asked.Request)
	}
	return nil
}

func (r *Reporter) offer(conn net.Conn, report *zabbix.Message) error {
	answer, err := r.exchange(conn, report)
	if err != nil {
		return fmt.Errorf("%s did not acknowledge the report: %w", conn.RemoteAddr(), err)
	}
	return r.takeAnswer(report, answer)
}
