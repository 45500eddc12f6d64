package console

import (
	"cmp"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/conf"
)

// maxVersions is how many versions the page lists.
const maxVersions = 100

// Configuration is the page of a cluster's versions.
type Configuration struct {
	Clusters []string             `json:"clusters"`
	Versions List[api.ConfigInfo] `json:"versions" doc:"newest first"`
	Shown    api.ConfigShowAnswer `json:"shown"`
	Against  string               `json:"against,omitempty" doc:"the version from which diff leads to the shown one"`
	Diff     []DiffLine           `json:"diff"`
}

// DiffLine is a line of a unified diff.
type DiffLine struct {
	Kind string `json:"kind" doc:"added, removed, same or hunk"`
	Text string `json:"text"`
}

func diffOf(before, after string) []DiffLine {
	kinds := map[byte]string{'+': "added", '-': "removed", '@': "hunk"}
	lines := []DiffLine{}
	for line := range strings.Lines(conf.Diff([]byte(before), []byte(after))) {
		if line[0] == '@' || len(lines) > 0 { // the diff's two names come first
			lines = append(lines, DiffLine{cmp.Or(kinds[line[0]], "same"), strings.TrimRight(line, "\r\n")})
		}
	}
	return lines
}

func loadConfig(r *request) (*Configuration, error) {
	p := &Configuration{Clusters: []string{}, Diff: []DiffLine{}}
	for _, g := range r.view.Groups {
		p.Clusters = append(p.Clusters, g.Cluster)
	}
	slices.Sort(p.Clusters)
	p.Clusters = slices.Compact(p.Clusters)
	cluster := r.query.Get("cluster")
	if cluster == "" && len(p.Clusters) > 0 {
		cluster = p.Clusters[0]
	}
	var err error
	if p.Shown, err = read[api.ConfigShowAnswer](r, api.ConfigShow, api.ConfigShowRequest{Cluster: cluster, ConfigID: r.query.Get("version")}); err != nil {
		return nil, err
	}
	list, err := read[api.ConfigListAnswer](r, api.ConfigList, api.ConfigListRequest{Cluster: cluster, Page: api.Page{Limit: maxVersions}})
	p.Versions, p.Against = listOf(list.Configs, maxVersions, list.Next != "", err), r.query.Get("against")
	if i := slices.IndexFunc(list.Configs, func(c api.ConfigInfo) bool { return c.ConfigID == p.Shown.ConfigID }); i >= 0 && i+1 < len(list.Configs) {
		p.Against = cmp.Or(p.Against, list.Configs[i+1].ConfigID)
	}
	if p.Against != "" {
		other, err := read[api.ConfigShowAnswer](r, api.ConfigShow, api.ConfigShowRequest{Cluster: cluster, ConfigID: p.Against})
		if err != nil {
			return nil, err
		}
		p.Diff = diffOf(other.Content, p.Shown.Content)
	}
	return p, nil
}
