package replication

import (
	"cmp"
	"context"
	"strconv"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/gtid"
)

// endParking applies what a parked replica has received from the candidate, before the return to the primary deletes the
// relay log (R27). The primary and the candidate may both be gone. If the candidate has written something itself, that is
// errant and may be why the switch was rolled back. The relay log then stays unapplied.
func (f *Follower) endParking(ctx context.Context, source mysql.Source) error {
	now := f.Server.Status()
	r := now.State.Replication
	if !now.Memory.IsParked(r) || addressOf(source) != now.Memory.Primary {
		return nil
	}
	got, err := f.Database.StopReceiving(ctx)
	if err != nil {
		return err
	}
	received, err1 := gtid.Parse(got.GTID)
	applied, err2 := gtid.Parse(got.Applied)
	if err := cmp.Or(err1, err2); err != nil {
		return err
	}
	candidate := cmp.Or(r.SourceUUID, strconv.FormatUint(uint64(r.SourceServerID), 10))
	if errant := received.Minus(applied).From(candidate); !errant.Empty() {
		f.Log.Warn("the candidate has errant transactions: what it sent is not applied", "candidate", r.Source(), "errant", errant.String())
		return nil
	}
	_, err = f.Database.Drain(ctx, detourWait)
	return err
}
