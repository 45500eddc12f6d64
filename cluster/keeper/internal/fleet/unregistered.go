package fleet

import (
	"context"
	"maps"
	"sync"
	"time"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wire"
)

// syncSilence is longer than the time between two TrustSync requests of a running daemon.
const syncSilence = 15 * time.Second

// unregistered tells a zeroproxy that only reports to Zabbix from its copy. Such a node registers nowhere, so its TrustSync
// requests show that it runs. Its incarnation sorts by its start, and the process that started first is the original.
type unregistered struct {
	mu       sync.Mutex
	original map[string]syncing // by name
}

type syncing struct {
	incarnation string
	heard       time.Time
}

// guard makes TrustRenew wait while an older process has the caller's name, because a new key would lock that process out.
func (u *unregistered) guard(handlers wire.Handlers) {
	u.original = map[string]syncing{}
	for _, request := range []string{api.TrustSync, api.TrustRenew} {
		serve := handlers[request]
		handlers[request] = func(ctx context.Context, req *wire.Request) (*wire.Response, error) {
			who := wire.PrincipalFrom(ctx)
			if who.Role == api.RoleNode && who.Hello.Incarnation != "" && !u.hear(who.ID, who.Hello.Incarnation) && request == api.TrustRenew {
				return nil, api.Errorf(api.NotReady, "%s: an older process may still run as the node %s: stop this one if its host was started from a copy", request, who.ID)
			}
			return serve(ctx, req)
		}
	}
}

// hear notes a process, and reports whether it is the original.
func (u *unregistered) hear(name, incarnation string) bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	maps.DeleteFunc(u.original, func(_ string, s syncing) bool { return time.Since(s.heard) > syncSilence })
	if first, runs := u.original[name]; runs && first.incarnation < incarnation {
		return false
	}
	u.original[name] = syncing{incarnation, time.Now()}
	return true
}
