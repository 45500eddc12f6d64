package view

import (
	"slices"
	"strings"

	"github.com/zerokeeper/zero/cli/internal/phrase"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

// Protections returns a group's protections. The leader counts the voters, and only the caller's findings say which of them are down.
func Protections(g api.Group, members []api.Member, findings []api.Finding) []api.Protection {
	voters, up := votersUp(members, findings)
	list := slices.Clone(g.Protections)
	for i, p := range list {
		if phrase.IsSpareKeeper(p) && p.Has && len(up)-1 <= voters/2 {
			list[i].Has, list[i].Why = false, Count(voters-len(up), "is down", "are down")
		}
	}
	return list
}

// votersUp counts the voters, and lists those that no finding calls down.
func votersUp(members []api.Member, findings []api.Finding) (voters int, up []api.Member) {
	down := []finding.Kind{finding.KeeperUnreachable, finding.KeeperNotReady, finding.KeepersSplit}
	for _, m := range members {
		if !m.Voter {
			continue
		}
		voters++
		if !slices.ContainsFunc(findings, func(f api.Finding) bool { return f.Subject == m.Name && slices.Contains(down, finding.Kind(f.Kind)) }) {
			up = append(up, m)
		}
	}
	return voters, up
}

// ProtectionLine says what a group has and lacks. It is empty if the keepers do not tell.
func ProtectionLine(list []api.Protection) string {
	var has, lacks, parts []string
	for _, p := range list {
		if p.Has {
			has = append(has, p.Name)
		} else {
			lacks = append(lacks, p.Name+" ("+p.Why+")")
		}
	}
	if len(has) > 0 {
		parts = append(parts, "has "+strings.Join(has, ", "))
	}
	if len(lacks) > 0 {
		parts = append(parts, "lacks "+strings.Join(lacks, ", "))
	}
	return strings.Join(parts, "; ")
}
