package replication

import (
	"context"
	"errors"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
)

// PrimaryAlone reports whether a lossless primary waits for no replica, so that only an operator can replace it (R44).
func PrimaryAlone(grant api.Grant) bool { return grant.Degraded && grant.Policy == api.PolicyLossless }

// StoreLostSource gives a former MySQL primary its source, if Follow has failed because a primary that writes alone is
// unreachable. An operator's failover promotes only a replica, and no other may be left. The server receives nothing until a
// later Follow has compared it (R33).
func (f *Follower) StoreLostSource(ctx context.Context, grant api.Grant, source mysql.Source, failure error) error {
	now := f.Server.Status()
	formerPrimary := now.OnMySQL() && now.State.Replication == nil
	if !formerPrimary || !PrimaryAlone(grant) || !errors.Is(failure, mysql.ErrUnreachable) {
		return nil
	}
	defer f.Server.Recheck()
	source.Stopped = true
	_, err := f.Database.Follow(ctx, source)
	return err
}
