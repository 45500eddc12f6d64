package proxy

import (
	"context"
	"errors"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
)

// Only a new login shows that a server accepts none. It costs that server a TLS handshake and a thread, so the probes between
// two logins keep their connection.
const (
	// keptInUse is the time between two logins while clients connect to the server.
	keptInUse = time.Second
	// keptUnused is that time while none does, and keptResting while the keepers also let the readiness checks rest.
	keptUnused, keptResting = 2 * time.Second, 30 * time.Second
)

// series is the probes of one loop.
type series interface {
	probe(ctx context.Context, address string) error
	sleep(ctx context.Context, pause time.Duration) bool // follows each probe, once its result is recorded
	close()
}

// eachLogsIn is a series that keeps nothing.
type eachLogsIn func(ctx context.Context, address string) error

func (f eachLogsIn) probe(ctx context.Context, address string) error { return f(ctx, address) }
func (eachLogsIn) sleep(ctx context.Context, d time.Duration) bool   { return wait.Sleep(ctx, d) }
func (eachLogsIn) close()                                            {}

// keptProbe probes a server over the connection of its last login. One goroutine uses it.
type keptProbe struct {
	proxy  *Proxy
	group  *group
	prober *prober

	conn    *mysql.ProbeConn // nil: none
	address string
	live    *live // the configuration and the passwords of that login
	since   time.Time
	refused bool // the server has refused a later login

	rested bool          // the last probe has passed during a rest
	wake   chan struct{} // signals the end of the rest; capacity 1
}

func (k *keptProbe) probe(ctx context.Context, address string) error {
	heard := k.proxy.line.heard.Load()
	rests := heard != nil && heard.Rest && k.prober.last().Failures == 0 // a failover must know which replicas accept logins
	err := k.try(ctx, address, rests)
	k.rested = rests && err == nil
	return err
}

// try follows a broken connection with a login at once, which tells a crash from a KILL.
func (k *keptProbe) try(ctx context.Context, address string, rests bool) error {
	if !k.loginDue(address, rests) {
		if is, err := k.conn.Probe(ctx); err == nil {
			k.group.noteProbe(address, nil)
			k.group.readOnly.Store(address, is.ReadOnly)
			return nil
		}
		k.logOut()
	}
	return k.logIn(ctx, address)
}

// logIn keeps the old connection while the server refuses a new one. A full server would otherwise seem to have room.
func (k *keptProbe) logIn(ctx context.Context, address string) error {
	if k.address != address {
		k.logOut()
	}
	k.proxy.dialled.Delete(address)
	k.address, k.live, k.since = address, k.proxy.live.Load(), time.Now()
	err := k.proxy.logIn(ctx, k.group, address, func(conn *mysql.ProbeConn) {
		k.logOut()
		k.conn = conn
	})
	k.refused = err != nil
	if _, said := errors.AsType[*mysql.MySQLError](err); err != nil && (!said || !answered(err)) {
		k.logOut()
	}
	return err
}

func (k *keptProbe) loginDue(address string, rests bool) bool {
	if k.conn == nil || k.refused || k.address != address || k.live != k.proxy.live.Load() || k.rested && !rests {
		return true
	}
	if _, inUse := k.proxy.dialled.Load(address); inUse {
		return time.Since(k.since) >= keptInUse
	}
	if rests {
		return time.Since(k.since) >= keptResting
	}
	return time.Since(k.since) >= keptUnused
}

// sleep ends early with the rest, because a status then waits for a new login. After a failed probe it never does.
func (k *keptProbe) sleep(ctx context.Context, pause time.Duration) bool {
	if !k.rested {
		k.proxy.restedProbes.Delete(k)
		return wait.Sleep(ctx, pause)
	}
	k.proxy.restedProbes.LoadOrStore(k, true)
	select {
	case <-ctx.Done():
	case <-k.wake:
	case <-time.After(pause):
	}
	return ctx.Err() == nil
}

func (k *keptProbe) close() {
	k.proxy.restedProbes.Delete(k)
	k.logOut()
}

func (k *keptProbe) logOut() {
	if k.conn != nil {
		k.conn.Close()
		k.conn = nil
	}
}

// rest passes on whether the keepers let the readiness checks and the probes' logins rest.
func (p *Proxy) rest(on bool) {
	p.rehearsal.Rest(on)
	if !on {
		p.wakeProbes()
	}
}

// wakeProbes ends the pauses of the probes that have rested.
func (p *Proxy) wakeProbes() {
	for k := range p.restedProbes.Range {
		select {
		case k.(*keptProbe).wake <- struct{}{}:
		default:
		}
	}
}

// readiness reports the checks. They count as rested until each probe has logged in again.
func (p *Proxy) readiness() *api.Rehearsal {
	report := p.rehearsal.Report()
	for range p.restedProbes.Range {
		report.Rested = true
	}
	return report
}
