package setup

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/cli/internal/confedit"
	"github.com/zerokeeper/zero/cli/internal/phrase"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/conf"
)

// vacantFor is how long after `invite --replace` a host with another name and address counts as the successor.
const vacantFor = 24 * time.Hour

// vacancy is the place of a server that `invite --replace` has removed.
type vacancy struct {
	address string
	group   *conf.HostGroup // as it was with the server
	removal api.ConfigInfo
}

// addServer adds a replica to the host's group. The successor of a lost server takes its places in the group's lists.
func (h *host) addServer(ctx context.Context, address, comment string, observer bool) error {
	edits := []confedit.Edit{confedit.AddServer(h.Group, address, observer)}
	open, now, err := h.vacancies(ctx)
	if err != nil {
		return fmt.Errorf("look for a lost server that %s replaces: %w", address, err)
	}
	var lists []string
	i := succeeded(open, address, api.ConfigInfo{Comment: comment, Time: time.Now()})
	if i >= 0 && now.IndexOf(address) < 0 {
		places := open[i].places(now, address, observer)
		lists = slices.Sorted(maps.Keys(places))
		for _, key := range lists {
			edits = append(edits, places[key])
		}
	}
	if err := h.fleet.edit(ctx, h.Cluster, "", comment, edits...); err != nil {
		return err
	}
	if len(lists) > 0 {
		h.result.note("The server takes the place of the lost %s in: %s.", open[i].address, strings.Join(lists, ", "))
	}
	return nil
}

// places returns the edits that list a successor, by their keys. A partial replica is delayed or filtered.
func (v vacancy) places(now *conf.HostGroup, address string, partial bool) map[string]confedit.Edit {
	edits := map[string]confedit.Edit{}
	if weight := find(v.group.Read, func(r conf.ReadSource) bool { return r.Address == v.address }).Weight; weight > 0 && !partial {
		edits["read"] = confedit.AddReadServer(now.Name, address, weight)
	}
	for key, text := range map[string]string{"prefer": v.group.Switch.Prefer, "never": v.group.Switch.Never} {
		list := strings.Split(text, ",")
		if i := slices.Index(list, v.address); i >= 0 {
			edits[key] = confedit.AddCandidate(now.Name, key, address, list[i+1:])
		}
	}
	mustAcknowledge := now.Switch.Policy == conf.PolicyLossless && len(now.Write)-len(now.Observers) == 1
	switch {
	case !slices.Contains(v.group.Observers, v.address):
	case mustAcknowledge: // the only replica cannot be an observer, but it still shall not be promoted
		edits["never"] = confedit.AddCandidate(now.Name, "never", address, nil)
	default:
		edits["observers"] = confedit.AddServer(now.Name, address, true)
	}
	return edits
}

// succeeded returns the index of the vacancy that a joining server fills, or -1.
func succeeded(open []vacancy, address string, join api.ConfigInfo) int {
	if i := slices.IndexFunc(open, func(v vacancy) bool { return phrase.SameHost(v.removal.Comment, join.Comment) }); i >= 0 {
		return i
	}
	if len(open) == 1 && join.Time.Sub(open[0].removal.Time) < vacantFor {
		return 0
	}
	return slices.IndexFunc(open, func(v vacancy) bool { return v.address == address })
}

// vacancies reads the versions since the first lost host. It returns the places that no server has filled, and if there
// are any, the group as it is now.
func (h *host) vacancies(ctx context.Context) (open []vacancy, now *conf.HostGroup, _ error) {
	var list api.ConfigListAnswer
	if err := h.fleet.read(ctx, api.ConfigList, api.ConfigListRequest{Cluster: h.Cluster}, &list); err != nil {
		return nil, nil, err
	}
	slices.Reverse(list.Configs) // the oldest first
	first := slices.IndexFunc(list.Configs, func(c api.ConfigInfo) bool { return phrase.IsHostLost(c.Comment) })
	if first < 0 {
		return nil, nil, nil
	}
	for _, version := range list.Configs[max(first-1, 0):] {
		var stored api.ConfigShowAnswer
		if err := h.fleet.read(ctx, api.ConfigShow, api.ConfigShowRequest{Cluster: h.Cluster, ConfigID: version.ConfigID}, &stored); err != nil {
			return nil, nil, err
		}
		c, err := conf.Parse([]byte(stored.Content), conf.Options{Dev: true})
		if err != nil {
			h.result.note("Version %s of the configuration is unreadable, so the places of a server that was lost then are unknown: %v.", version.ConfigID, err)
			continue
		}
		next, exists := c.HostGroup(h.Group)
		if !exists {
			open, now = nil, nil
			continue
		}
		if now != nil {
			open = afterVersion(open, now, next, version)
		}
		now = next
	}
	return open, now, nil
}

// afterVersion returns the vacancies after one change of a group.
func afterVersion(open []vacancy, before, after *conf.HostGroup, version api.ConfigInfo) []vacancy {
	for _, address := range before.Addresses() {
		if after.IndexOf(address) < 0 && phrase.IsHostLost(version.Comment) {
			open = append(open, vacancy{address, before, version})
		}
	}
	for _, address := range after.Addresses() {
		joined := before.IndexOf(address) < 0 && len(after.Write) > len(before.Write) // and has not only moved
		if i := succeeded(open, address, version); joined && i >= 0 {
			open = slices.Delete(open, i, i+1)
		}
	}
	return open
}
