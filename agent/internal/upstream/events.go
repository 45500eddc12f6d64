package upstream

import (
	"context"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
)

// listEvents names the enabled events of an outside source. A replica cannot tell them from those that the DBA has disabled.
func (i *inspection) listEvents(ctx context.Context) error {
	if !i.order.Source.Outside { // another fleet's keepers report theirs
		return nil
	}
	list, err := i.source.rows(ctx, "SELECT EVENT_SCHEMA AS db, EVENT_NAME AS name FROM information_schema.EVENTS WHERE STATUS = 'ENABLED' ORDER BY 1, 2")
	if errNumber(err) != 0 {
		i.warn("does not show its scheduled events (%s): enable them with ALTER EVENT after the promotion", mysql.Plain(err))
		return nil
	}
	if err != nil {
		return err
	}
	now, err := i.source.one(ctx, "SELECT @@global.event_scheduler AS scheduler") // last, so that no event from after its stop counts as running
	if err != nil {
		return err
	}
	i.Scheduler = now["scheduler"]
	if len(list) > 0 && now.on("scheduler") {
		i.warn("runs scheduled events, which can write despite read_only: SET GLOBAL event_scheduler=OFF there at the cut-over; they then run here")
	}
	if len(list) > api.MaxEvents {
		i.warn("has more than %d enabled events: enable the others with ALTER EVENT after the promotion", api.MaxEvents)
	}
	for _, r := range list[:min(len(list), api.MaxEvents)] {
		i.Events = append(i.Events, r["db"]+"."+r["name"])
	}
	return nil
}
