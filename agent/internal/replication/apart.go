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

// stopUnapplied stops the IO thread of an acknowledging replica whose applier stands still. Turning acknowledgements off
// would restart that thread, which deletes the relay log.
func (ss *SemiSync) stopUnapplied(ctx context.Context, grant api.Grant, s mysql.State) error {
	if r := s.Replication; grant.Apart == "" || r == nil || !s.SemiSync.ReplicaActive || !r.ReceiverRuns() || r.Applying() {
		return nil
	}
	ss.Log.Info("stopping the IO thread: this replica must not acknowledge, and its applier does not run", "datasource", ss.Address)
	_, err := ss.Database.StopReceiving(ctx)
	return err
}
