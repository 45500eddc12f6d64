package setup

import (
	"context"
	"fmt"
	"slices"

	"github.com/zerokeeper/zero/cli/internal/confedit"
	"github.com/zerokeeper/zero/cli/internal/phrase"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/conf"
)

// addServer adds a replica to the host's group. At the address of a lost server, it takes that server's place in read.
func (h *host) addServer(ctx context.Context, address, comment string, observer bool) error {
	edits := []confedit.Edit{confedit.AddServer(h.Group, address, observer)}
	if weight, err := h.lostWeight(ctx, address); err != nil {
		h.result.note("If %s shall serve reads, add it to `read`. The earlier configurations could not be read: %v.", address, err)
	} else if weight > 0 && !observer {
		edits = append(edits, confedit.AddReadServer(h.Group, address, weight))
	}
	return h.fleet.edit(ctx, h.Cluster, "", comment, edits...)
}

// lostWeight returns an address's weight in read, from the last configuration that had the server. It returns 0 unless
// `invite --replace` has removed the server.
func (h *host) lostWeight(ctx context.Context, address string) (int, error) {
	var list api.ConfigListAnswer // the newest first
	if err := h.fleet.read(ctx, api.ConfigList, api.ConfigListRequest{Cluster: h.Cluster}, &list); err != nil {
		return 0, err
	}
	lost := func(c api.ConfigInfo) bool { return phrase.IsHostLost(c.Comment) }
	for versions := list.Configs; len(versions) > 1 && slices.ContainsFunc(versions, lost); versions = versions[1:] {
		var before api.ConfigShowAnswer
		if err := h.fleet.read(ctx, api.ConfigShow, api.ConfigShowRequest{Cluster: h.Cluster, ConfigID: versions[1].ConfigID}, &before); err != nil {
			return 0, err
		}
		c, err := conf.Parse([]byte(before.Content), conf.Options{Dev: true})
		if err != nil {
			return 0, fmt.Errorf("version %s: %w", before.ConfigID, err)
		}
		if g, ok := c.HostGroup(h.Group); ok && g.IndexOf(address) >= 0 {
			if !lost(versions[0]) {
				break
			}
			return find(g.Read, func(r conf.ReadSource) bool { return r.Address == address }).Weight, nil
		}
	}
	return 0, nil
}
