package sections

import (
	"context"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/access"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
)

var dos = map[string]uint8{api.DoPut: fsm.DoPut, api.DoDelete: fsm.DoDelete, api.DoCheck: fsm.DoCheck}

func (f *Feature) update(ctx context.Context, c *rpc.Request[api.SectionUpdateRequest]) (api.SectionUpdateAnswer, error) {
	update := &fsm.UpdateSections{Changes: make([]fsm.SectionChange, len(c.Body.Changes))}
	for i, change := range c.Body.Changes {
		do, known := dos[change.Do]
		switch {
		case !known:
			return api.SectionUpdateAnswer{}, api.Errorf(api.BadRequest, "change %d: do %.64q: want put, delete or check", i, change.Do)
		case change.ID == nil || change.Section == nil:
			return api.SectionUpdateAnswer{}, api.Errorf(api.BadRequest, "change %d misses its id or section", i)
		case change.Version != nil && change.Index != nil:
			return api.SectionUpdateAnswer{}, api.Errorf(api.BadRequest, "change %d compares version and index: want one of them", i)
		}
		if err := access.Section(c.Caller.Identity, change.ID); err != nil {
			return api.SectionUpdateAnswer{}, err
		}
		row := fsm.SectionChange{Do: do, ID: string(change.ID), Section: string(change.Section), Data: change.Data, TTL: change.TTL}
		switch {
		case change.Version != nil:
			row.Compare, row.Want = fsm.CompareVersion, *change.Version
		case change.Index != nil:
			row.Compare, row.Want = fsm.CompareIndex, *change.Index
		}
		update.Changes[i] = row
	}
	result, err := f.env.Propose(ctx, c.Raw, update)
	if err != nil {
		return api.SectionUpdateAnswer{}, err
	}
	versions, err := fsm.SectionVersions(result.Data)
	if err != nil {
		return api.SectionUpdateAnswer{}, api.Errorf(api.Common, "the sections are changed, but the answer cannot be read: %v", err)
	}
	return api.SectionUpdateAnswer{Versions: versions, Index: result.Index}, nil
}
