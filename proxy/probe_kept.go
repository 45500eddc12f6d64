package proxy

import (
	"context"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql"
)

// Only a new login shows that a server accepts none. It costs that server a TLS handshake and a thread, so the probes between
// two logins keep their connection.
const (
	// keptInUse is the time between two logins while clients connect to the server.
	keptInUse = time.Second
	// keptUnused is that time while none does, and keptResting while the keepers also let the readiness checks rest.
	keptUnused, keptResting = 2 * time.Second, 30 * time.Second
)

// keptProbe probes a server over the connection of its last login. One goroutine uses it.
type keptProbe struct {
	proxy *Proxy
	group *group

	conn    *mysql.ProbeConn // nil: none
	address string
	live    *live // the configuration and the passwords of that login
	since   time.Time
}

// probe follows a broken connection with a login at once, which tells a crash from a KILL.
func (k *keptProbe) probe(ctx context.Context, address string) error {
	if !k.loginDue(address) {
		if is, err := k.conn.Probe(ctx); err == nil {
			k.group.noteProbe(address, nil)
			k.group.readOnly.Store(address, is.ReadOnly)
			return nil
		}
	}
	k.close()
	k.proxy.dialled.Delete(address)
	k.address, k.live, k.since = address, k.proxy.live.Load(), time.Now()
	err := k.proxy.logIn(ctx, k.group, address, func(conn *mysql.ProbeConn) { k.conn = conn })
	if err != nil {
		k.close()
	}
	return err
}

func (k *keptProbe) loginDue(address string) bool {
	if k.conn == nil || k.address != address || k.live != k.proxy.live.Load() {
		return true
	}
	if _, inUse := k.proxy.dialled.Load(address); inUse {
		return time.Since(k.since) >= keptInUse
	}
	if heard := k.proxy.line.heard.Load(); heard != nil && heard.Rest {
		return time.Since(k.since) >= keptResting
	}
	return time.Since(k.since) >= keptUnused
}

func (k *keptProbe) close() {
	if k.conn != nil {
		k.conn.Close()
		k.conn = nil
	}
}
