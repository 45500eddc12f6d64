package conf

import (
	"fmt"
	"slices"
	"strings"
)

// Removals says which host groups, servers, backup policies, users, passwords and defaults of an edition next lacks that live has, in one sentence for each.
func Removals(live, next *Config) []string {
	lines := editionRemovals(live, next)
	for i := range live.HostGroups {
		g := &live.HostGroups[i]
		if h, kept := next.HostGroup(g.Name); kept {
			if gone := slices.DeleteFunc(g.Addresses(), func(address string) bool { return h.IndexOf(address) >= 0 }); len(gone) > 0 {
				lines = append(lines, fmt.Sprintf("takes %s out of host group %s: only the remaining servers can become its primary", strings.Join(gone, ", "), g.Name))
			}
			if g.Backup.Enabled && h.Backup.Storage == "" {
				lines = append(lines, fmt.Sprintf("removes the backup policy of host group %s: its agents stop backing up to %s", g.Name, g.Backup.Storage))
			}
			if g.ServerAccounts && !h.ServerAccounts {
				lines = append(lines, fmt.Sprintf("turns server_accounts off in host group %s: only its users with a password can still log in", g.Name))
			}
			lines = append(lines, replacedSecrets(g, h)...)
			lines = append(lines, removedSettings(g, h)...)
			continue
		}
		effect := "the proxies stop serving it, and its primary becomes read-only"
		if j := slices.IndexFunc(next.HostGroups, func(h HostGroup) bool { return holdsAll(&h, g) }); j >= 0 {
			effect = "its servers move to host group " + next.HostGroups[j].Name
		}
		lines = append(lines, fmt.Sprintf("removes host group %s (%s): %s", g.Name, strings.Join(g.Addresses(), ", "), effect))
	}
	lines = append(lines, receiverRemovals(live, next)...)
	lines = append(lines, serviceAddressRemovals(live, next)...)
	return append(lines, userRemovals(live, next)...)
}

// passwordsNamed bounds the users whose replaced passwords get a sentence each.
const passwordsNamed = 20

// userRemovals bounds its lines, because they must fit into a frame.
func userRemovals(live, next *Config) []string {
	kept := make(map[string]*User, len(next.Users))
	for i := range next.Users {
		kept[next.Users[i].Name] = &next.Users[i]
	}
	var removed, replaced []string
	for _, u := range live.Users {
		now := kept[u.Name]
		switch {
		case u.Removed():
			if now == nil && next.serverAccountsIn(u.HostGroup) || now != nil && !now.Removed() {
				removed = append(removed, fmt.Sprintf("undoes the removal of user %s of host group %s: its account can log in again", u.Name, u.HostGroup))
			}
		case now == nil && next.serverAccountsIn(u.HostGroup):
			removed = append(removed, fmt.Sprintf("removes user %s of host group %s: its sessions end, and an account of that name then logs in without the entry's options", u.Name, u.HostGroup))
		case now == nil || now.Removed():
			removed = append(removed, fmt.Sprintf("removes user %s of host group %s: its clients can no longer log in", u.Name, u.HostGroup))
		default:
			if line := replacedPassword(&u, now); line != "" {
				replaced = append(replaced, line)
			}
		}
	}
	if more := len(removed) - MaxUsers; more > 0 {
		removed = append(removed[:MaxUsers], fmt.Sprintf("removes %d more users", more))
	}
	if more := len(replaced) - passwordsNamed; more > 0 {
		replaced = append(replaced[:passwordsNamed], fmt.Sprintf("replaces the passwords of %d more users", more))
	}
	return append(removed, replaced...)
}

// holdsAll reports whether h has every datasource of g.
func holdsAll(h, g *HostGroup) bool {
	return !slices.ContainsFunc(g.Write, func(ds Datasource) bool { return h.IndexOf(ds.Address) < 0 })
}
