package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/agent"
	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/backup/drills"
	"github.com/zerokeeper/zero/agent/backup/store"
	"github.com/zerokeeper/zero/cli/daemon/settings"
	"github.com/zerokeeper/zero/transport/api"
)

// drillName is the command that an agent starts a scheduled drill with.
const drillName = "drill"

type drillOptions struct {
	every, offset time.Duration
	dir           string
	reserve       settings.Size
}

func (d *drillOptions) flags() []settings.Flag {
	return []settings.Flag{
		{Name: "backup-drill-every", Value: &d.every, Long: true, Usage: "time between the group's restore tests, the same on all its agents; 0: this agent runs none"},
		{Name: "backup-drill-offset", Value: &d.offset, Usage: "shift of that schedule: 5h with --backup-drill-every 24h means 05:00 UTC"},
		{Name: "backup-drill-dir", Value: &d.dir, Arg: "directory", Usage: "where a restore test runs; needs room for the data and the binary logs (default: --data)"},
		{Name: "backup-drill-reserve", Value: &d.reserve, Usage: "space that a restore test leaves free on its disk; 0: a tenth of the disk, and at least 1 GiB"},
	}
}

func (d *drillOptions) validate(hasStorage bool) error {
	switch {
	case d.every != 0 && d.every < time.Second:
		return fmt.Errorf("--backup-drill-every %v: want at least 1s, or 0 for no restore tests", d.every)
	case d.offset < 0 || d.offset > 0 && d.offset >= d.every:
		return fmt.Errorf("--backup-drill-offset %v: want 0 or more, and less than --backup-drill-every", d.offset)
	case d.dir != "" && !filepath.IsAbs(d.dir):
		return fmt.Errorf("--backup-drill-dir %q: want an absolute path", d.dir)
	case d.every != 0 && !hasStorage:
		return errors.New("--backup-drill-every needs --backup-storage")
	}
	return nil
}

// openDrills starts the schedule of drills, and returns the source of its reports. Without a schedule the agent only reads the results.
func (h *host) openDrills(o *options, storage store.Store) func() api.Drills {
	d := o.backup.drills
	cfg := drills.Config{
		Storage: storage, Keys: o.backup.keys, Server: h.db.Address(), Group: h.agent.Group, Logger: h.Log.Named("drill"),
		Every: d.every, Offset: d.offset, Dir: cmp.Or(d.dir, o.data), Reserve: int64(d.reserve), Args: append([]string{drillName}, os.Args[1:]...),
		Writable: func(ctx context.Context) (bool, error) {
			state, err := h.db.State(ctx)
			return err == nil && !state.ReadOnly, err
		},
	}
	if o.backup.continuous {
		cfg.Checksums = agent.PrimaryChecksums(h.agent, h.db)
	}
	schedule := drills.New(cfg)
	h.loops = append(h.loops, schedule.Run)
	return schedule.Report
}

// drillCommand is the hidden command that runs one drill, with the agent's settings.
func (o *options) drillCommand() *cobra.Command {
	return &cobra.Command{
		Use: drillName, Short: "Run a restore test for the agent that started this process", Hidden: true, Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if order, err := o.savedPolicy(); err != nil && !o.canBackup() {
				return err
			} else if order.Policy.Enabled && !o.backup.storage.Elsewhere(order.Policy) {
				o.backup.storage = o.backup.storage.Under(order)
			}
			keys, err := o.backup.storage.Keys(os.LookupEnv)
			if err != nil {
				return err
			}
			storage, err := o.openStorage()
			if err != nil {
				return err
			}
			defer storage.Close()
			return drills.Serve(cmd.Context(), backup.Archive{Store: storage, Keys: keys}, cmd.InOrStdin(), cmd.OutOrStdout())
		},
	}
}
