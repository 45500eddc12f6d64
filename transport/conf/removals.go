package conf

import (
	"fmt"
	"slices"
	"strings"
)

// Removals says which host groups, servers, backup policies and users next lacks that live has, in one sentence for each group or user.
func Removals(live, next *Config) []string {
	var lines []string
	for i := range live.HostGroups {
		g := &live.HostGroups[i]
		if h, kept := next.HostGroup(g.Name); kept {
			if gone := slices.DeleteFunc(g.Addresses(), func(address string) bool { return h.IndexOf(address) >= 0 }); len(gone) > 0 {
				lines = append(lines, fmt.Sprintf("takes %s out of host group %s: only the remaining servers can become its primary", strings.Join(gone, ", "), g.Name))
			}
			if g.Backup.Enabled && h.Backup.Storage == "" {
				lines = append(lines, fmt.Sprintf("removes the backup policy of host group %s: its agents stop backing up to %s", g.Name, g.Backup.Storage))
			}
			continue
		}
		effect := "the proxies stop serving it, and its primary becomes read-only"
		if j := slices.IndexFunc(next.HostGroups, func(h HostGroup) bool { return holdsAll(&h, g) }); j >= 0 {
			effect = "its servers move to host group " + next.HostGroups[j].Name
		}
		lines = append(lines, fmt.Sprintf("removes host group %s (%s): %s", g.Name, strings.Join(g.Addresses(), ", "), effect))
	}
	kept, removed := make(map[string]bool, len(next.Users)), 0
	for _, u := range next.Users {
		kept[u.Name] = true
	}
	for _, u := range live.Users {
		if kept[u.Name] {
			continue
		}
		if removed++; removed <= MaxUsers { // the lines must fit into a frame
			lines = append(lines, fmt.Sprintf("removes user %s of host group %s: its clients can no longer log in", u.Name, u.HostGroup))
		}
	}
	if removed > MaxUsers {
		lines = append(lines, fmt.Sprintf("removes %d more users", removed-MaxUsers))
	}
	return lines
}

// holdsAll reports whether h has every datasource of g.
func holdsAll(h, g *HostGroup) bool {
	return !slices.ContainsFunc(g.Write, func(ds Datasource) bool { return h.IndexOf(ds.Address) < 0 })
}
