package upstream

import (
	"context"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/sqlquote"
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

// listEnabling sets Enable. A former source has disabled each event whose change it has replicated.
func (i *inspection) listEnabling(ctx context.Context) error {
	if len(i.order.Enable) == 0 {
		return nil
	}
	list, err := i.source.rows(ctx, "SELECT EVENT_SCHEMA AS db, EVENT_NAME AS name, DEFINER AS definer FROM information_schema.EVENTS WHERE STATUS <> 'ENABLED' ORDER BY 1, 2")
	for _, r := range list {
		if !slices.Contains(i.order.Enable, r["db"]+"."+r["name"]) {
			continue
		}
		definer := sqlquote.Name(strings.TrimSuffix(r["definer"], "@")) // a role has no host
		if at := strings.LastIndexByte(r["definer"], '@'); at >= 0 && at < len(r["definer"])-1 {
			definer = sqlquote.Name(r["definer"][:at]) + "@" + sqlquote.Name(r["definer"][at+1:])
		}
		i.Enable = append(i.Enable, "ALTER DEFINER = "+definer+" EVENT "+sqlquote.Name(r["db"])+"."+sqlquote.Name(r["name"])+" ENABLE")
	}
	return err
}
