package mysql

import (
	"cmp"
	"context"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/zerokeeper/zero/proxy/gate"
	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/defaults"
	"github.com/zerokeeper/zero/proxy/mysql/internal/link"
	"github.com/zerokeeper/zero/proxy/mysql/internal/login"
	"github.com/zerokeeper/zero/proxy/mysql/internal/pool"
	"github.com/zerokeeper/zero/proxy/mysql/internal/reserve"
	"github.com/zerokeeper/zero/proxy/mysql/internal/routines"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// PoolLimits turns on the pool of a host group.
type PoolLimits struct {
	// Max bounds the connections to one server. 0: the group has no pool.
	Max int
	// Init is how many connections to the primary stay open without clients.
	Init int
}

// PoolStats describes the pool of one server. The counters start again when an empty pool is dropped.
type PoolStats struct {
	HostGroup, Address         string
	Limit, Open, Idle, Waiting int
	Opened, Reused, Refused    uint64
	// Full: within a minute a client has found the queue full or has waited in vain, and the pool is still nine tenths open.
	Full bool
	// Pinned counts the sessions that keep their connection while they are idle, by reason. A reason has no names from SQL.
	Pinned map[string]int
}

// warmRetry is the pause after a connection of PoolLimits.Init has failed.
const warmRetry = 10 * time.Second

// poolName names a pool. A server belongs to one host group at a time.
type poolName struct{ group, address string }

// connPool is the pool of one server.
type connPool struct {
	*pool.Pool[*backend.Conn]
	used    time.Time                 // when poolOf last returned it; guarded by the mutex of pools
	yielded atomic.Pointer[time.Time] // when a connection was last closed to make room on the server
}

// groupPools is what the pools of a host group share.
type groupPools struct {
	latest      atomic.Pointer[warmLogin] // the login of the latest client; nil until one has come
	readsCounts sync.Map                  // the users who have read a value that cannot follow a session
	warming     atomic.Bool               // a goroutine runs warm, and owns retry
	retry       time.Time
}

// warmLogin is the login with which the connections of init_conn are opened, before any client needs them.
type warmLogin struct {
	user  User
	login backend.Login // only the options that a client negotiates count
}

// pools holds a Server's pools.
type pools struct {
	defaults   defaults.Catalog
	ofAccounts routines.Connections

	mu      sync.Mutex
	servers map[poolName]*connPool
	groups  map[string]*groupPools
}

// poolKey holds what two sessions must agree on to use one connection: the account, and the options that COM_CHANGE_USER cannot change.
type poolKey struct {
	generation     uint64
	user, password string
	caps, extended uint32
	maxPacket      uint32
	collation      byte
	changed, attrs bool
	encrypted      bool
	key            string
	origin         netip.Addr // the server takes the connection for one from this address
}

// unkeyedCaps change nothing on a server connection, or the proxy negotiates them itself.
const unkeyedCaps = packet.CapLongPassword | packet.CapLongFlag | packet.CapConnectWithDB | packet.CapIgnoreSigpipe | packet.CapSecureConn |
	packet.CapPluginAuth | packet.CapConnectAttrs | packet.CapAuthLenenc | packet.CapSessionTrack

func keyOf(server gate.Primary, p backend.Login) poolKey {
	return poolKey{generation: server.Generation, user: p.User, password: p.Password, key: p.Key, origin: p.Origin.Addr(),
		caps: p.Caps &^ unkeyedCaps, extended: p.Extended,
		maxPacket: p.MaxPacket, collation: p.Collation, changed: p.ChangedTo != nil, attrs: p.Attrs != nil, encrypted: p.TLS != nil}
}

// poolOf returns the pool of a group's server.
func (srv *Server) poolOf(group Group, address string) *connPool {
	ps := &srv.pools
	ps.mu.Lock()
	defer ps.mu.Unlock()
	name := poolName{group.Name, address}
	p := ps.servers[name]
	if p == nil {
		if ps.servers == nil {
			ps.servers = map[poolName]*connPool{}
		}
		p = &connPool{Pool: pool.New[*backend.Conn](group.Pool.Max)}
		ps.servers[name] = p
	}
	p.used = time.Now()
	return p
}

func (ps *pools) of(group string) *groupPools {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	if ps.groups[group] == nil {
		if ps.groups == nil {
			ps.groups = map[string]*groupPools{}
		}
		ps.groups[group] = new(groupPools)
	}
	return ps.groups[group]
}

func (ps *pools) all() map[poolName]*connPool {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	return maps.Clone(ps.servers)
}

// reusable reports whether a connection may serve another session of the group. A replica's has no generation.
func reusable(group Group, b *backend.Conn) bool {
	if group.Pool.Max == 0 || b.Severed(group.Gate) {
		return false
	}
	now, _, _ := group.Gate.Current()
	next, _ := group.Gate.Upcoming()
	return b.Primary.Same(now) || b.Primary.Same(next) || b.Primary.Generation == 0
}

// sweepPools applies the configuration, closes useless connections and opens those of PoolLimits.Init. It adds the
// servers that have connections to needed.
func (srv *Server) sweepPools(needed map[string]bool) {
	srv.pools.ofAccounts.CloseIdle(routines.Linger)
	draining := srv.isDraining()
	for name, p := range srv.pools.all() {
		group, _ := srv.cfg.Directory.LookupGroup(name.group)
		keep, current := 0, false
		if group.Pool.Max > 0 {
			p.SetLimit(group.Pool.Max)
			if primary, _, _ := group.Gate.Current(); primary.Address == name.address {
				keep, current = group.Pool.Init, true
			}
		} else {
			p.SetLimit(srv.cfg.MaxConnections) // the pool was turned off, so its waiting clients may all connect
		}
		p.Drop(func(_ any, b *backend.Conn) bool { return draining || !reusable(group, b) || !link.Quiet(b.Net) })
		if !current {
			p.RecallKept()
		}
		p.Sweep(keep)
		open := p.Stats().Open
		needed[name.address] = needed[name.address] || open > 0
		srv.pools.mu.Lock()
		if open == 0 && time.Since(p.used) > time.Minute {
			delete(srv.pools.servers, name)
		}
		srv.pools.mu.Unlock()
	}
	if srv.cfg.WarmUsers == nil || draining {
		return
	}
	for _, user := range srv.warmUsers() {
		if g := srv.pools.of(user.HostGroup); !g.warming.Swap(true) {
			srv.wg.Go(func() { srv.warm(g, user) })
		}
	}
}

// warmUsers are those of Config.WarmUsers, and each group's latest client if the servers own its account.
func (srv *Server) warmUsers() (list []User) {
	for _, name := range srv.cfg.WarmUsers() {
		if user, ok := srv.cfg.Directory.LookupUser(name); ok {
			list = append(list, user)
		}
	}
	srv.pools.mu.Lock()
	defer srv.pools.mu.Unlock()
	for _, g := range srv.pools.groups {
		if latest := g.latest.Load(); latest != nil && latest.user.pass.Reusable() {
			list = append(list, latest.user)
		}
	}
	return list
}

func (srv *Server) isDraining() bool {
	srv.mu.Lock()
	defer srv.mu.Unlock()
	return srv.draining
}

// guessedCaps are those of libmariadb with its defaults. They shape the connections that precede the first client.
const guessedCaps = packet.CapLocalFiles | packet.CapProtocol41 | packet.CapTransactions | packet.CapMultiResults | packet.CapPSMultiResults

// warm opens connections to a group's primary until its pool has PoolLimits.Init.
func (srv *Server) warm(g *groupPools, first User) {
	defer g.warming.Store(false)
	for time.Now().After(g.retry) {
		group, ok := srv.cfg.Directory.LookupGroup(first.HostGroup)
		if !ok || group.Pool.Max == 0 {
			return
		}
		primary, open, _ := group.Gate.Current()
		if !open {
			return
		}
		m := warmLogin{first, backend.Login{Caps: guessedCaps, MaxPacket: 1 << 30, Collation: 45, Attrs: []byte{}}}
		if group.Greeting != nil {
			m.login.Extended = group.Greeting.Extended & login.ExtendedCaps
		}
		if latest := g.latest.Load(); latest != nil {
			if user, ok := srv.entryOf(&latest.user); ok && user.HostGroup == group.Name && (latest.user.pass == nil || latest.user.pass.Reusable()) {
				m = warmLogin{latest.user, latest.login} // with its address and its key
			}
		}
		if m.user = srv.account(m.user); m.user.needsClient(group) {
			return
		}
		params := func(user User) backend.Login {
			p, like := srv.loginParams(user), m.login
			p.Caps, p.Extended, p.MaxPacket, p.Collation, p.ChangedTo, p.Track = like.Caps, like.Extended, like.MaxPacket, like.Collation, like.ChangedTo, true
			if like.Attrs != nil {
				p.Attrs = []byte{}
			}
			return p
		}
		slot := srv.poolOf(group, primary.Address).Grow(keyOf(primary, params(m.user)), group.Pool.Init)
		if slot == nil {
			return
		}
		b, err := srv.openInto(srv.ctx, slot, primary, m.user, params)
		if err != nil {
			g.retry = time.Now().Add(warmRetry)
			if srv.ctx.Err() == nil {
				srv.warn("cannot open the connections of init_conn", "host_group", group.Name, "user", m.user.Name, "error", err)
			}
			return
		}
		b.Unused = true
		b.Slot = nil
		slot.Put(slot.Key(), b)
	}
}

// needsClient reports whether a login as the user lacks a key or an address that only a client tells.
func (u User) needsClient(group Group) bool {
	return u.Hashed && u.BackendUser == "" && u.key == "" || group.ClientAddress && !u.from.IsValid()
}

// openInto opens the connection of an empty slot. After a failure the slot is free.
func (srv *Server) openInto(ctx context.Context, slot *backend.Slot, server gate.Primary, user User, params func(User) backend.Login) (*backend.Conn, error) {
	b, err := srv.openAs(ctx, server, user, reserve.New, func(u User) backend.Login {
		p := params(u)
		p.Pooled = true
		return p
	})
	if err != nil {
		slot.Free()
		return nil, err
	}
	b.Slot = slot
	return b, nil
}

// during runs f, and aborts its use of b when ctx ends.
func during(ctx context.Context, b *backend.Conn, f func() error) error {
	stop := context.AfterFunc(ctx, func() { _ = b.Net.Close() })
	err := f()
	if !stop() {
		return context.Cause(ctx)
	}
	return err
}

// closePools closes all idle connections.
func (srv *Server) closePools() {
	srv.pools.ofAccounts.CloseIdle(0)
	for _, p := range srv.pools.all() {
		p.Drop(func(any, *backend.Conn) bool { return true })
	}
}

// Pools describes the pools, sorted by host group and address.
func (srv *Server) Pools() []PoolStats {
	pinned := map[poolName]map[string]int{}
	for _, s := range srv.all() {
		s.ctl.mu.Lock()
		if s.ctl.pinned.Text != "" && s.ctl.backend != nil {
			name := poolName{s.user.HostGroup, s.ctl.backend.Primary.Address}
			if pinned[name] == nil {
				pinned[name] = map[string]int{}
			}
			pinned[name][s.ctl.pinned.Label()]++
		}
		s.ctl.mu.Unlock()
	}
	var list []PoolStats
	for name, p := range srv.pools.all() {
		st := p.Stats()
		list = append(list, PoolStats{HostGroup: name.group, Address: name.address, Limit: st.Limit, Open: st.Open, Idle: st.Idle, Waiting: st.Waiting,
			Opened: st.Opened, Reused: st.Reused, Refused: st.Refused, Full: reached(st.LastRefusal, st.Open, st.Limit), Pinned: pinned[name]})
	}
	slices.SortFunc(list, func(a, b PoolStats) int {
		return cmp.Or(cmp.Compare(a.HostGroup, b.HostGroup), cmp.Compare(a.Address, b.Address))
	})
	return list
}
