package ctl

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

// splitAdvice is the advice for a split group: the other keepers survived a `zerokeeper recover --alone`.
const splitAdvice = "Two groups live. Keep one, and look first at what each has (`zeroctl --keepers ADDRESS status`): what only the other one has is lost. " +
	"Then stop the other one's keepers, `zeroctl member remove` them where they are still members, run `zerokeeper reset` for each, and start them again to join"

// oneGroup refuses keepers of different clusters, because chance would decide which cluster answers. clusters maps
// address to cluster id, empty if unknown.
func oneGroup(clusters map[string]string) error {
	of := make(map[string][]string)
	for _, address := range slices.Sorted(maps.Keys(clusters)) {
		if id := clusters[address]; id != "" {
			of[id] = append(of[id], address)
		}
	}
	if len(of) < 2 {
		return nil
	}
	var list []string
	for _, id := range slices.SortedFunc(maps.Keys(of), func(a, b string) int { return cmp.Compare(of[a][0], of[b][0]) }) {
		list = append(list, fmt.Sprintf("%s of cluster %s", strings.Join(of[id], ","), id))
	}
	return api.Errorf(api.ForeignCluster, "--keepers names keepers of different groups: %s. Nothing was asked or changed: name those of one. %s", strings.Join(list, "; "), splitAdvice)
}

// clustersOf are the clusters of the keepers that answered.
func clustersOf(nodes []node) map[string]string {
	clusters := make(map[string]string)
	for _, n := range nodes {
		if n.Status != nil {
			clusters[n.Endpoint] = n.Status.ClusterID
		}
	}
	return clusters
}

// left reports whether a member now belongs to another cluster. group is the leader's cluster id.
func (m *member) left(group string) bool {
	return m.Known && m.Status != nil && group != "" && m.Status.ClusterID != "" && m.Status.ClusterID != group
}

// groupOf returns the cluster id that the leader reports.
func groupOf(members []member) string {
	for _, m := range members {
		if m.Known && m.Leader && m.Status != nil && m.Status.MemberID == m.ID {
			return m.Status.ClusterID
		}
	}
	return ""
}

// foreignKeepers lists, once each, the foreign keepers that members refused recently. It omits keepers already shown as
// members.
func foreignKeepers(members []member) []api.Finding {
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
				cmp.Or(m.Name, m.Endpoint), cmp.Or(f.Address, "an unknown address"), what).Advise("%s.", splitAdvice))
		}
	}
	return out
}
