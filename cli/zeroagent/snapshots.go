package main

import (
	"errors"
	"time"

	"github.com/zerokeeper/zero/agent/backup/snapshots"
	"github.com/zerokeeper/zero/agent/backup/store"
	"github.com/zerokeeper/zero/cli/daemon/settings"
	"github.com/zerokeeper/zero/cli/internal/link"
	"github.com/zerokeeper/zero/transport/api"
)

// maxSnapshots bounds --backup-keepers-keep, and thus a listing.
const maxSnapshots = 10_000

// snapshotOptions schedule the snapshots of the keepers.
type snapshotOptions struct {
	every time.Duration
	keep  int
}

func (s *snapshotOptions) flags() []settings.Flag {
	s.every, s.keep = time.Hour, 168
	return []settings.Flag{
		{Name: "backup-keepers-every", Value: &s.every, Usage: "time between snapshots of the keepers in --backup-storage; 0: store none"},
		{Name: "backup-keepers-keep", Value: &s.keep, Arg: "n", Usage: "how many of those snapshots to keep"},
	}
}

func (s *snapshotOptions) validate() error {
	switch {
	case s.every != 0 && s.every < time.Second:
		return errors.New("--backup-keepers-every: want at least 1s, or 0 for no snapshots")
	case s.keep < 1 || s.keep > maxSnapshots:
		return errors.New("--backup-keepers-keep: want 1 to 10000")
	}
	return nil
}

// openSnapshots stores the keepers' state beside the backups. A connection of its own keeps a large state away from the heartbeats.
func (h *backupRun) openSnapshots(o *options, storage store.Store) error {
	if o.backup.snapshots.every == 0 {
		return nil
	}
	log := h.Log.Named("snapshots")
	client, err := o.network.Keepers(link.Caller{
		Keepers: o.keepers, Hello: h.agent.Hello(), MaxConns: 1, Logger: log,
		PlainHello: &api.HelloRequest{Role: api.RoleOperator, ID: o.name}, // an agent gets snapshots only with its certificate
	})
	if err != nil {
		return err
	}
	h.closers = append(h.closers, client)
	schedule := snapshots.New(snapshots.Config{
		Keepers: client, Storage: storage, Keys: o.backup.keys, Dir: o.data, Group: h.agent.Group, Alarm: h.agent.WarnOfSnapshots,
		Every: o.backup.snapshots.every, Keep: o.backup.snapshots.keep, Logger: log, Registry: h.Registry,
	})
	h.loops = append(h.loops, schedule.Run)
	return nil
}
