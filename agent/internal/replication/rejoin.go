package replication

import (
	"cmp"
	"context"
	"strings"

	"github.com/zerokeeper/zero/agent/internal/convert"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/gtid"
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
	theirs, err1 := gtid.ParseState(primaryState)
	copied, err2 := gtid.Parse(s.GTIDSlavePos)
	missing := theirs.From(s.Origin()).Position().Minus(copied)
	if err := cmp.Or(err1, err2, missing.Err()); err != nil || missing.Empty() {
		return err
	}
	first, _, _ := strings.Cut(missing.String(), ",")
	return api.Errorf(api.TaskRefused, "the copy ends at %q, before this server's own transaction %s: clone from the primary", s.GTIDSlavePos, first)
}
