package setup

import (
	"context"
	"strings"

	"github.com/zerokeeper/zero/cli/internal/confedit"
	"github.com/zerokeeper/zero/transport/tuning"
)

// takeTuning notes the settings of a new group's first server, before its restart would undo a SET GLOBAL.
func (h *host) takeTuning(ctx context.Context) error {
	if h.Origin != newPrimary && h.Origin != adoptedPrimary {
		return nil
	}
	v, err := h.fleet.view(ctx)
	if err != nil {
		return err
	}
	if v.hasOlderKeeper() {
		h.result.note("The keepers are too old to store the server's settings. After their upgrade, `zeroctl status` shows those that the replicas lack.")
		return nil
	}
	admin, _, err := h.running(ctx)
	if err != nil {
		return err
	}
	taken, left, err := h.Server.ReadTuning(ctx, admin)
	if err != nil {
		return err
	}
	for _, why := range left {
		h.result.note("The group does not take this setting over: %v.", why)
	}
	h.Server.Tuning = taken
	h.result.note("All servers of %s get %s. `zeroctl group set %s` changes these and others, such as max_connections.",
		h.Group, strings.Join(tuning.Pairs(taken.Values), ", "), h.Group)
	return h.Server.WriteTuning()
}

// giveTuning is the edit that gives the new group those settings.
func (h *host) giveTuning(text string) (string, error) {
	if h.Server.Tuning == nil {
		return text, nil
	}
	return confedit.SetSettings(h.Group, h.Server.Tuning.Values)(text)
}
