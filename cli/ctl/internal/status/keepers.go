package status

import (
	"cmp"
	"slices"

	"github.com/zerokeeper/zero/cli/ctl/internal/connection"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

// keeperFindings words the findings in the members' answers.
func keeperFindings(members []connection.Member) []api.Finding {
	var out []api.Finding
	group := connection.ClusterID(members)
	for _, m := range members {
		name := cmp.Or(m.Name, m.Endpoint)
		switch {
		case !m.Reachable && m.Known:
			who := m.Endpoint
			if m.Name != "" {
				who = m.Name + " (" + m.Endpoint + ")"
			}
			out = append(out, finding.KeeperUnreachable.About(name, "keeper %s is not reachable from here: %s", who, m.Error))
		case !m.Reachable:
			out = append(out, finding.KeeperNoMember.About(m.Endpoint, "--keepers names %s, which is not reachable: %s", m.Endpoint, m.Error))
		case !m.Known && m.Status.ClusterID != "":
			out = append(out, finding.KeeperNoMember.About(m.Endpoint, "--keepers names %s, which is no member of this group", m.Endpoint).
				Advise("If its host was replaced, run `zeroctl leave --local` there. Otherwise stop that keeper, or correct --keepers."))
		case m.Left(group):
			out = append(out, finding.KeepersSplit.About(name,
				"keeper %s (%s) is a member here, but belongs to cluster %s: it was recovered alone, or its address is another's",
				name, m.Endpoint, m.Status.ClusterID).Advise("%s.", connection.SplitAdvice))
		case !m.Status.Ready:
			out = append(out, finding.KeeperNotReady.About(name, "keeper %s (%s) is not ready", name, m.Endpoint))
		}
		if m.Reachable && m.Known && m.Status.DiskLow {
			out = append(out, finding.KeeperDiskLow.About(name, "keeper %s (%s): its disk is nearly full (%d MiB free)", name, m.Endpoint, m.Status.DiskFree>>20))
		}
	}
	return slices.Concat(out, foreignKeepers(members), disagreements(members, group))
}

// disagreements are keepers whose states differ at the same index.
func disagreements(members []connection.Member, group string) []api.Finding {
	hashes := map[uint64]connection.Member{}
	for _, m := range members {
		if m.Status == nil || !m.Known || m.Status.HashIndex == 0 || m.Status.Hash == "" || m.Left(group) {
			continue
		}
		first, ok := hashes[m.Status.HashIndex]
		if !ok {
			hashes[m.Status.HashIndex] = m
			continue
		}
		if first.Status.Hash != m.Status.Hash {
			return []api.Finding{finding.KeepersDiffer.About(finding.Cluster, "the states of keepers %s and %s differ", first.Name, m.Name)}
		}
	}
	return nil
}

// foreignKeepers lists, once each, the foreign keepers that members refused recently. It omits keepers already shown as
// members.
func foreignKeepers(members []connection.Member) []api.Finding {
	var out []api.Finding
	told := make(map[string]bool)
	for _, m := range members {
		if m.Status != nil {
			told[m.Status.MemberID] = true
		}
	}
	for _, m := range members {
		if !m.Known || m.Status == nil {
			continue
		}
		for _, f := range m.Status.Foreign {
			if told[f.MemberID] {
				continue
			}
			told[f.MemberID] = true
			what := "of cluster " + cmp.Or(f.ClusterID, "another id")
			if f.ClusterID == m.Status.ClusterID {
				what = "which is no member: it was removed, or this group was recovered without it"
			}
			out = append(out, finding.KeepersSplit.About(cmp.Or(f.Address, f.MemberID), "keeper %s refuses the keeper at %s, %s",
				cmp.Or(m.Name, m.Endpoint), cmp.Or(f.Address, "an unknown address"), what).Advise("%s.", connection.SplitAdvice))
		}
	}
	return out
}
