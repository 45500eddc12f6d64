//go:build linux && !portable

package backups

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/backup/history"
	"github.com/zerokeeper/zero/agent/backup/snapshots"
	backupstore "github.com/zerokeeper/zero/agent/backup/store"
	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/files"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// fetchFlags are the flags of "zeroctl backup fetch".
type fetchFlags struct {
	snapshot, configuration string // files
	asOf                    time.Time
	force                   bool
}

func fetchCommand(a *app.App) *cobra.Command {
	var f fetchFlags
	var asOf string
	cmd := &cobra.Command{
		Use: "fetch GROUP", Short: "Get the keepers' snapshot and the configuration from the repository",
		Long: `Writes the newest snapshot of the keepers in the host group's archive to a file, or the
configuration that was stored with it, or both. It needs no keeper.
"zerokeeper restore" makes a new keeper group from the snapshot.`,
		Example: "  zeroctl backup fetch orders --storage /mnt/backups --snapshot zero.snap --configuration shop.yaml",
	}
	flags := cmd.Flags()
	flags.StringVar(&f.snapshot, "snapshot", "", "`file` for the keepers' state")
	flags.StringVar(&f.configuration, "configuration", "", "`file` for the cluster's configuration")
	flags.StringVar(&asOf, "as-of", "", "take the last snapshot before this `time`, such as 2026-03-01T14:30:00Z")
	flags.BoolVar(&f.force, "force", false, "overwrite the files")
	return onStorage(a, cmd, func(ctx context.Context, archive backup.Archive) (err error) {
		if f.snapshot == f.configuration {
			return exit.Usagef("give --snapshot FILE, --configuration FILE, or both with different files")
		}
		for _, file := range []string{f.snapshot, f.configuration} {
			if _, err := os.Lstat(file); err == nil && !f.force {
				return exit.BadInputf("%s exists; give another name, or --force to overwrite it", file)
			}
		}
		if flags.Changed("as-of") {
			if f.asOf, err = parseTargetTime(cmd.Context(), a, "as-of", asOf); err != nil {
				return err
			}
		}
		return fetch(ctx, a, archive, f)
	})
}

func fetch(ctx context.Context, a *app.App, archive backup.Archive, f fetchFlags) error {
	entry, err := snapshots.Newest(ctx, archive, f.asOf)
	if errors.Is(err, snapshots.ErrNone) {
		return exit.Failedf(api.KeyMissing, "%w", err)
	} else if err != nil {
		return err
	}
	m, err := entry.Manifest(ctx, archive)
	var state, config []byte
	if err == nil && f.snapshot != "" {
		state, err = m.State(ctx, archive)
	}
	if err == nil && f.configuration != "" {
		config, err = m.Config(ctx, archive)
	}
	if history.Damaged(err) {
		return fmt.Errorf("%w; --as-of %s takes an earlier snapshot", err, targetTime(entry.Time))
	} else if err != nil {
		return err
	}
	var unreadable error
	if f.snapshot != "" {
		if err := files.Save(f.snapshot, state, f.force); err != nil {
			return err
		}
		if _, err := fsm.CheckSnapshot(bytes.NewReader(state)); err != nil { // it may be newer than this zeroctl
			unreadable = exit.Unhealthyf("the snapshot was saved, but this zeroctl cannot read it: %w", err)
		}
	}
	if f.configuration != "" {
		if err := files.Save(f.configuration, config, f.force); err != nil {
			return err
		}
	}
	return a.Printer.Answer(printer.Output{JSON: m, Err: unreadable, Text: func(t *text.Writer) {
		t.Fields("keepers", m.ClusterID, "taken", targetTime(m.Time), "index", fmt.Sprint(m.Index), "configuration", m.Cluster+" "+m.ConfigID)
	}})
}

// verifySnapshots returns what is wrong with the archive's snapshots of the keepers.
func verifySnapshots(ctx context.Context, archive backup.Archive) (problems []string, _ error) {
	entries, err := snapshots.List(ctx, archive)
	if err != nil {
		return nil, err
	}
	for _, e := range entries {
		m, err := e.Manifest(ctx, archive)
		if err == nil {
			err = m.Verify(ctx, archive)
		}
		if err == nil {
			continue
		}
		if !history.Damaged(err) {
			return nil, err
		}
		if _, gone := e.Manifest(ctx, archive); !errors.Is(gone, backupstore.ErrNotFound) { // otherwise it has just expired
			problems = append(problems, err.Error())
		}
	}
	return problems, nil
}
