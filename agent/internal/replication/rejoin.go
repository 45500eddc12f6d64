package replication

import (
	"context"
	"errors"

	"github.com/zerokeeper/zero/agent/internal/convert"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
)

// FollowAsClone makes a server with freshly cloned data follow the primary, without acknowledging (R20).
func (f *Follower) FollowAsClone(ctx context.Context, primary api.Datasource) error {
	source, err := convert.Source(primary)
	if err != nil {
		return err
	}
	s, err := f.Server.Probe(ctx)
	if err != nil {
		return err
	}
	if source.GTIDState, err = f.Database.SourceState(ctx, source); err != nil {
		return err
	}
	if err := hasOwnWrites(s, source.GTIDState); err != nil {
		return err
	}
	f.Server.Rejoining()
	source.Async = true
	result, err := f.Database.Follow(ctx, source)
	if err == nil {
		f.Server.Acted(f.Followed(result, source))
	}
	return err
}

// hasOwnWrites refuses a copy that ends before transactions which this server wrote as a primary. Asynchronous
// replication would skip those transactions silently.
func hasOwnWrites(s mysql.State, primaryState string) error {
	theirs, err1 := mysql.ParseGTIDState(primaryState)
	copied, err2 := mysql.ParseGTIDPos(s.GTIDSlavePos)
	if err := errors.Join(err1, err2); err != nil {
		return err
	}
	for origin, seq := range theirs {
		if origin.Server == s.ServerID && seq > copied[origin.Domain].Seq {
			return api.Errorf(api.TaskRefused, "the copy ends at %q, before this server's own transaction %d-%d-%d: clone from the primary", s.GTIDSlavePos, origin.Domain, origin.Server, seq)
		}
	}
	return nil
}
