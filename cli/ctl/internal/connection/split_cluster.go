package connection

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/transport/api"
)

// SplitAdvice is the advice for a split group: the other keepers survived a `zerokeeper recover --alone`.
const SplitAdvice = "Two groups live. Keep one, and look first at what each has (`zeroctl --keepers ADDRESS status`): what only the other one has is lost. " +
	"Then stop the other one's keepers, `zeroctl member remove` them where they are still members, run `zerokeeper reset` for each, and start them again with a kept keeper in their join setting"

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
	return api.Errorf(api.ForeignCluster, "--keepers names keepers of different groups: %s. Nothing was asked or changed: name those of one. %s", strings.Join(list, "; "), SplitAdvice)
}

// clustersOf are the clusters of the keepers that answered.
func clustersOf(nodes []Node) map[string]string {
	clusters := make(map[string]string)
	for _, n := range nodes {
		if n.Status != nil {
			clusters[n.Endpoint] = n.Status.ClusterID
		}
	}
	return clusters
}

// Left reports whether a member now belongs to another cluster. group is the leader's cluster id.
func (m *Member) Left(group string) bool {
	return m.Known && m.Status != nil && group != "" && m.Status.ClusterID != "" && m.Status.ClusterID != group
}

// ClusterID returns the cluster id that the leader reports.
func ClusterID(members []Member) string {
	for _, m := range members {
		if m.Known && m.Leader && m.Status != nil && m.Status.MemberID == m.ID {
			return m.Status.ClusterID
		}
	}
	return ""
}
