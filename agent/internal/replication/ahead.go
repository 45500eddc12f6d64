package replication

import (
	"context"
	"errors"
	"time"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
)

// ErrAhead means that a standby's server has transactions of the group's source that the primary has not received yet.
var ErrAhead = errors.New("it has more of the source's transactions than the primary, and follows once that has caught up")

// aheadPatience bounds that wait. The source may be lost, and only a rebuild then brings the server back.
const aheadPatience = 2 * time.Minute

// ahead is since when the server has been ahead of the primary of a commit.
type ahead struct {
	committed uint64
	since     time.Time
}

// onlyAhead reports whether a server that seems errant need only wait, as a standby's former primary does after a failover.
func (f *Follower) onlyAhead(ctx context.Context, source mysql.Source) bool {
	now := f.Server.Status()
	if now.Memory.Site.Role != api.SiteStandby {
		return false
	}
	if f.ahead.since.IsZero() || f.ahead.committed != now.Memory.Committed {
		f.ahead = ahead{now.Memory.Committed, f.Now()}
	}
	if f.Now().Sub(f.ahead.since) > aheadPatience {
		return false
	}
	state, err := f.sourceState(ctx, source)
	if err != nil {
		return true // the next attempt decides
	}
	extra, err := errantsOf(now.State, state)
	return err == nil && extra.From(now.State.Origin()).Empty()
}
