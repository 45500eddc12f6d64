package sites

import (
	"context"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/position"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/site"
)

const (
	watchEvery = 5 * time.Second
	// excuseEvery is how often the record moves past a provider's own transactions, whose binary logs that provider purges.
	excuseEvery = 10 * time.Minute
)

// saveExtra has a frozen site's primary save what the other site lacks, before any binary log expires (R50).
func (s *Sites) saveExtra(ctx context.Context, _ *fsm.State, g *fsm.HostGroup) (time.Duration, error) {
	if g.Site.Role != fsm.SiteFrozen || g.Site.Extra.Saved {
		return 3 * lookEvery, nil
	}
	beat := s.primary(g)
	if fenced := beat.Answers() && beat.ReadOnly && beat.Site != nil && beat.Site.Role == api.SiteFrozen; !fenced {
		return lookEvery, nil
	}
	var extra site.Extra
	err := s.orderPrimary(ctx, g, api.SiteSaveExtra, site.ExtraOrder{HostGroup: g.Name, Shared: g.Site.Extra.Shared}, &extra)
	s.remember(g.Name, func(m *memory) { m.unsaved = words(err) })
	if err != nil {
		return watchEvery, err
	}
	if !extra.Done {
		return 3 * lookEvery, nil
	}
	to, note := g.Site, ""
	to.Extra.Saved = true
	if extra.GTIDs != "" {
		host, _, _ := net.SplitHostPort(beat.Address)
		to.Extra.GTIDs, to.Extra.File = position.Brief(extra.GTIDs), host+":"+extra.File
		note = "the writes that only this site has are saved in " + to.Extra.File
	}
	return lookEvery, s.change(ctx, g, to, note)
}

// Unwatched says why this leader cannot look for writes at a group's former source. It is empty for a source that is switched off.
func (s *Sites) Unwatched(group string) string { return s.recall(group).unwatched }

// watchOutside records the first writes that a former outside source has taken since the promotion. What that server replicates
// from here does not count.
func (s *Sites) watchOutside(ctx context.Context, state *fsm.State, g *fsm.HostGroup) (time.Duration, error) {
	unwatched := ""
	defer s.remember(g.Name, func(m *memory) { m.unwatched = unwatched })
	left := g.Site.Outside.Addresses != "" && (g.Site.Writes() || g.Site.Paired())
	m := s.recall(g.Name)
	if !left || g.Site.Outside.Extra != "" || !g.Site.Writes() && time.Since(m.heard) > silentAfter {
		return time.Second, nil
	}
	source, err := s.withPassword(state, g, outsideOf(g.Site))
	if err != nil {
		unwatched = words(err)
		return watchEvery, err
	}
	found, err := s.inspect(ctx, g, source, site.InspectOrder{Since: g.Site.Outside.State})
	final := position.State(g.Site.Outside.State)
	extra := position.State(found.State).Minus(final)
	switch {
	case err != nil: // NotReady, if it is switched off as it is meant to be
		return watchEvery, err
	case found.State == "" && len(found.Refusals) > 0:
		unwatched = strings.Join(found.Refusals, "; ")
		return watchEvery, refused("%s", unwatched)
	case extra.Empty():
		return watchEvery, nil
	}
	if found.Housekeeping != "" {
		extra = extra.Without(found.Housekeeping)
	}
	var own api.Binlog
	if err := s.orderPrimary(ctx, g, api.BinlogFetch, api.BinlogFetchRequest{Role: api.BinlogMaster}, &own); err != nil {
		return watchEvery, err
	}
	for _, known := range []string{own.GTIDBinlogState, own.GTIDBinlogPos, own.GTIDSlavePos} {
		extra = extra.Minus(position.State(known))
	}
	for _, id := range append(serverIDs(state, g), m.other.ServerIDs...) {
		// A later server may have got the source's id, and the source's name may lead to one of the sites by now.
		if slices.Index(found.ServerIDs, id) != 0 || final.From(id).Empty() {
			extra = extra.Without(id)
		}
	}
	to := g.Site
	switch {
	case extra.Err() != nil:
		return watchEvery, extra.Err()
	case extra.Empty() && found.Housekeeping != "" && time.Since(m.excused) > excuseEvery:
		s.remember(g.Name, func(m *memory) { m.excused = time.Now() })
		to.Outside.State = found.State
		return watchEvery, s.change(ctx, g, to, "")
	case extra.Empty():
		return watchEvery, nil
	}
	to.Outside.Extra = position.Text(extra)
	return time.Second, s.change(ctx, g, to, "the former source has writes that this group lacks: "+to.Outside.Extra)
}
