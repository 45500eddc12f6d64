package replication

import (
	"context"
	"time"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
)

// A replica that is cut off must not acknowledge before a keeper has answered (R20), and a connection keeps the semi-sync
// setting of its start. A receiver that connected by itself would therefore have to connect again, and the source would search
// its binary log each time. So the receiver pauses until the answer.

// longestPause is the keepers' silence after which the receiver goes on without acknowledging. They may be gone for good, and
// failsafe admits a restarted MySQL primary only after its replicas have received everything.
const longestPause = 15 * time.Second

// inGap reports whether the receiver should pause.
func (ss *SemiSync) inGap(s mysql.State) bool {
	return ss.cutOff(s) && ss.Keepers.Silence() < longestPause
}

// resumable reports whether the receiver can stop and start without a change of the relay log or the source.
func resumable(grant api.Grant, r *mysql.Replication) bool {
	return r != nil && r.Source() == grant.Primary.Address && r.Applying() && r.UsingGTID == "Slave_Pos"
}

// pauseInGap stops the connecting receiver of a recorded replica that is cut off.
func (ss *SemiSync) pauseInGap(ctx context.Context, grant api.Grant, s mysql.State) error {
	r := s.Replication
	if !grant.Acknowledge || !s.Reachable || !ss.inGap(s) || !resumable(grant, r) || !r.Connecting() {
		return nil
	}
	defer ss.Server.Recheck()
	ss.paused, ss.pausedAt = true, grant.Stamp
	_, err := ss.Database.StopReceiving(ctx)
	return err
}

// TendPause reports whether the receiver is stopped only because of a gap, and starts it once that is over. The caller holds the
// role lock, and has found that the grant lets the replica follow.
func (ss *SemiSync) TendPause(ctx context.Context, grant api.Grant, s mysql.State) (paused bool, err error) {
	r := s.Replication
	paused = ss.paused && ss.pausedAt == grant.Stamp && resumable(grant, r) && !r.ReceiverRuns()
	ss.paused = paused && ss.inGap(s)
	if !paused || ss.paused {
		return paused, nil
	}
	defer ss.Server.Recheck()
	ctx, cancel := context.WithTimeout(ctx, ss.Timeout)
	defer cancel()
	if err := ss.Database.SemiSyncReplica(ctx, grant.Acknowledge && !ss.cutOff(s)); err != nil {
		return true, err
	}
	return true, ss.Database.Resume(ctx)
}
