package replication

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/zerokeeper/zero/agent/internal/convert"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/gtid"
)

// Unrecorded reports whether a server is apart, and has left the record. No failover then needs its relay log.
func Unrecorded(grant api.Grant, address string) bool {
	return grant.Apart != "" && !slices.Contains(grant.ReplicaSet, address)
}

// lacksOwnWrites refuses a former primary that would follow without acknowledging, and has lost transactions of its own that
// the source has. MariaDB would skip those in silence (see NeedsRecord).
func (f *Follower) lacksOwnWrites(source mysql.Source) error {
	s := f.Server.State()
	if s.Replication != nil || !source.Async || !f.Database.ManagesSemiSync() {
		return nil
	}
	if source.GTIDState == "" {
		return api.Errorf(api.NotReady, "%s does not say which transactions it has", addressOf(source))
	}
	theirs, err1 := gtid.ParseState(source.GTIDState)
	missing, err2 := theirs.From(s.Origin()).Position().Minus(convert.Executed(s).Position()).IDs()
	if err := cmp.Or(err1, err2); err != nil || len(missing) == 0 {
		return err
	}
	return fmt.Errorf("%w: this server has lost its own transaction %s, and takes that back only while it acknowledges", mysql.ErrPurged, missing[0])
}

// stopUnapplied stops the IO thread of a replica whose applier stands still, if its acknowledgements must change. That change would
// restart the thread, which deletes the relay log. Follow keeps the log when it starts the thread again.
func (ss *SemiSync) stopUnapplied(ctx context.Context, grant api.Grant, s mysql.State) error {
	r, active := s.Replication, s.SemiSync.ReplicaActive
	if !r.ReceiverRuns() || r.Applying() {
		return nil
	}
	leaves := grant.Apart != "" && active
	changes := r.StoppedByHand && r.Receiving() && active != grant.Acknowledge
	if !leaves && !changes {
		return nil
	}
	defer ss.Server.Recheck()
	ss.Log.Info("stopping the IO thread: its acknowledgements must change, and the applier does not run", "datasource", ss.Address)
	_, err := ss.Database.StopReceiving(ctx)
	return err
}
