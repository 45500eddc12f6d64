package mysql

import (
	"context"
	"sync"

	"github.com/zerokeeper/zero/proxy/gate"
	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/fresh"
	"github.com/zerokeeper/zero/proxy/mysql/internal/route"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/lease"
)

// ReadServers is the keepers' list of the servers that may serve a host group's reads. It must not be changed.
type ReadServers struct {
	Primary   gate.Primary  // the list holds under this primary only
	PrimaryID string        // its server_id
	Until     lease.Instant // the list expires then
	Servers   []api.ReadServer
}

// Freshness is the limit on the reads of a proxy that is cut off from the keepers. The zero value sets none.
type Freshness = fresh.Bound

// routers holds a Server's routers. A host group that was removed and has returned has another gate.
type routers struct {
	mu     sync.Mutex
	byGate map[*gate.Gate]*route.Router
	budget route.Budget
}

func (srv *Server) routerOf(group Group) *route.Router {
	rs := &srv.routers
	rs.mu.Lock()
	defer rs.mu.Unlock()
	if r := rs.byGate[group.Gate]; r != nil {
		return r
	}
	if rs.byGate == nil {
		// MaxConnections follows the limit of files, and leaves an eighth of them for other uses.
		rs.byGate, rs.budget.Max = map[*gate.Gate]*route.Router{}, int64(max(srv.cfg.MaxConnections/4, 1))
	}
	r := route.New(route.Config{Context: srv.ctx, Gate: group.Gate, Go: srv.wg.Go, Log: srv.cfg.Logger, Budget: &rs.budget,
		Standby: func() bool {
			now, _ := srv.cfg.Directory.LookupGroup(group.Name)
			return !now.Site.Writes()
		},
		Dial: func(ctx context.Context, address string) (*backend.Conn, error) {
			now, ok := srv.cfg.Directory.LookupGroup(group.Name)
			if !ok {
				return nil, errGroupUnknown
			}
			nc, res, err := srv.cfg.Dialer.dial(ctx, address, srv.loginParams(User{Name: now.User, Password: now.Password, HostGroup: now.Name}))
			if err != nil {
				return nil, err
			}
			return backend.NewConn(nc, res, gate.Primary{Address: address}, srv.cfg.WriteTimeout), nil
		}})
	rs.byGate[group.Gate] = r
	return r
}

// sweepRouters closes unused connections. It drops the routers of removed host groups, and with all set every router.
func (srv *Server) sweepRouters(all bool) {
	rs := &srv.routers
	rs.mu.Lock()
	defer rs.mu.Unlock()
	for g, r := range rs.byGate {
		if group, _ := srv.cfg.Directory.LookupGroup(g.Name()); all || group.Gate != g {
			r.Close()
			delete(rs.byGate, g)
		} else {
			r.Sweep((*route.List)(group.Reads))
		}
	}
}

// Reads says where a host group's reads have gone. It reports false if no user of the group has ReadSplit.
func (srv *Server) Reads(hostGroup string) (api.ReadReport, bool) {
	group, _ := srv.cfg.Directory.LookupGroup(hostGroup)
	if group.Reads == nil {
		return api.ReadReport{}, false
	}
	return srv.routerOf(group).Report((*route.List)(group.Reads)), true
}
