package tasks

import (
	"context"
	"fmt"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/internal/work"
	"github.com/zerokeeper/zero/transport/api"
)

// FollowRewind updates a rewind until it ends.
func FollowRewind(ctx context.Context, a *app.App, rewind *api.Rewind) error {
	return Await(ctx, a, work.OfRewind(*rewind), func(ctx context.Context) (work.Item, error) {
		var now api.Rewind
		if err := a.Conn.Read(ctx, api.RewindShow, api.RewindRef{HostGroup: rewind.HostGroup}, &now); err != nil {
			return work.Item{}, err
		}
		if now.ID != rewind.ID {
			return work.Item{}, fmt.Errorf("in-place PITR %s has taken its place", now.ID)
		}
		*rewind = now
		return work.OfRewind(now), nil
	})
}
