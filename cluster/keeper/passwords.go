package keeper

import (
	"maps"
	"slices"

	"github.com/zerokeeper/zero/cluster/keeper/internal/display"
	"github.com/zerokeeper/zero/fsm"
)

// passwordProblems reports the secrets of a host group and of its users that proxies cannot read.
func (k *Keeper) passwordProblems(state *fsm.State, g *fsm.HostGroup, add func(format string, args ...any)) {
	locked := map[string]map[string]string{} // reasons by user and proxy
	unread := map[string]string{}
	more := 0
	for _, p := range k.roster.Active(state, g.Cluster) {
		beat := k.presence.Proxy(p)
		users := beat.Probes[g.Name].Users
		if users == nil || beat.Silent {
			continue
		}
		for user, why := range users.Locked {
			if locked[user] == nil {
				locked[user] = map[string]string{}
			}
			locked[user][p.ID] = why
		}
		more = max(more, users.MoreLocked)
		if users.Unread != "" {
			unread[p.ID] = users.Unread
		}
	}
	for _, user := range slices.Sorted(maps.Keys(locked)) {
		who, why := display.Names(locked[user])
		add("user %s of host group %s is locked out on %s: %s; make the password readable there, or remove the user", user, g.Name, who, why)
	}
	if more > 0 {
		add("host group %s has %d more users whose password is unreadable: the proxies' logs name them", g.Name, more)
	}
	if who, why := display.Names(unread); who != "" {
		add("host group %s: its password or CA is unreadable on %s, which would serve nobody after a restart: %s", g.Name, who, why)
	}
}
