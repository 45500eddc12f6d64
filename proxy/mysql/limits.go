package mysql

import (
	"fmt"
	"maps"
	"slices"
	"time"
)

// refusalCounts is how long a refused client makes its limit count as reached.
const refusalCounts = time.Minute

// reached reports whether a limit has refused a client lately, and is still nine tenths used.
func reached(refused time.Time, open, limit int) bool {
	return time.Since(refused) < refusalCounts && limit > 0 && open*10 >= limit*9
}

// LimitsReached names the limits of connections that have refused a client lately, and are still nine tenths used.
// A pool that fills its limit exactly is no fault, because nobody is refused.
func (srv *Server) LimitsReached() (list []string) {
	type use struct {
		refused time.Time
		open    int
	}
	users := map[string]use{}
	srv.mu.Lock()
	for name, refused := range srv.refusals {
		users[name] = use{refused, srv.perUser[name]}
	}
	all := use{srv.overflow, len(srv.sessions)}
	servers := maps.Clone(srv.reserves)
	srv.mu.Unlock()
	for name, server := range servers {
		group, ok := srv.cfg.Directory.LookupGroup(name.group)
		if !ok || time.Since(server.Refused()) >= refusalCounts {
			continue
		}
		if primary, _, _ := group.Gate.Current(); primary.Address == name.address { // a full replica's reads go to the primary
			list = append(list, "max_connections of server "+name.address)
		}
	}
	for name, u := range users {
		user, ok := srv.cfg.Directory.LookupUser(name)
		if entries := srv.ownedUsers(name); len(entries) > 0 {
			user, ok = entries[0], true
		}
		if ok && reached(u.refused, u.open, user.MaxConnections) {
			list = append(list, fmt.Sprintf("max_connections of user %s (%d)", name, user.MaxConnections))
		}
	}
	if reached(all.refused, all.open, srv.cfg.MaxConnections) {
		list = append(list, fmt.Sprintf("its own limit of clients (%d)", srv.cfg.MaxConnections))
	}
	slices.Sort(list)
	return list
}
