package proxy

import (
	"slices"

	"github.com/zerokeeper/zero/proxy/mysql"
	"github.com/zerokeeper/zero/transport/conf"
)

// poolsOf returns the limits of the host groups with a pool, and the first user of each that has init_conn.
func poolsOf(c *conf.Config) (pools map[string]mysql.PoolLimits, warm []string) {
	pools = map[string]mysql.PoolLimits{}
	for i := range c.HostGroups {
		g := &c.HostGroups[i]
		if !g.Pool {
			continue
		}
		pools[g.Name] = mysql.PoolLimits{Max: g.MaxConn, Init: g.InitConn}
		if first := slices.IndexFunc(c.Users, func(u conf.User) bool { return u.HostGroup == g.Name && !u.ServerOwned }); first >= 0 && g.InitConn > 0 {
			warm = append(warm, c.Users[first].Name)
		}
	}
	return pools, warm
}

// WarmUsers is for mysql.Config.WarmUsers. The caller must not change the result.
func (p *Proxy) WarmUsers() []string { return p.live.Load().warm }
