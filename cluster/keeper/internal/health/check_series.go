package health

import (
	"slices"
	"strings"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
	"github.com/zerokeeper/zero/transport/series"
)

// checkSeries notes the release series of a group's servers that zero accepts, but is not tested with.
func (r *Reporter) checkSeries(g *fsm.HostGroup, out *report) {
	var versions []string
	for _, address := range g.Datasources {
		if beat := r.Presence.Agent(address); !beat.MySQL.Unsupported {
			versions = append(versions, beat.ServerVersion)
		}
	}
	out.add(untestedSeries(g.Name, versions)...)
}

func untestedSeries(group string, versions []string) []api.Finding {
	var names []string
	for _, version := range versions {
		if name := series.Untested(version); name != "" && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	if len(names) == 0 {
		return nil
	}
	return []api.Finding{finding.SeriesUntested.About(group, "host group %s runs %s, which this release of zero is not tested with", group, strings.Join(names, " and "))}
}
