//go:build linux && !portable

package backups

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/backup/restore"
	backupstore "github.com/zerokeeper/zero/agent/backup/store"
	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/internal/console"
	"github.com/zerokeeper/zero/cli/internal/storage"
)

// WithOptionalStorage gives cmd the storage flags. Unless they, or the agent's variables, name a storage, each group's policy does.
func WithOptionalStorage(a *app.App, cmd *cobra.Command, run func(context.Context, console.Storage) error) *cobra.Command {
	var own storage.Settings
	given := withSettings(a, &own, cmd, func(ctx context.Context, archive backup.Archive) error { return run(ctx, readerOf(archive)) }).RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if location, _ := a.Streams.LookupEnv("ZERO_BACKUP_STORAGE"); location != "" || cmd.Flags().Changed("storage") {
			return given(cmd, args)
		}
		return run(cmd.Context(), func(ctx context.Context, group string) (console.Archive, error) {
			client, err := a.Conn.Connect() // the console has connected, so concurrent calls only read
			if err != nil {
				return console.Archive{}, err
			}
			where, err := underPolicy(ctx, client.Read, own, group, a.Streams.LookupEnv)
			if err != nil {
				return console.Archive{}, err
			}
			opened, err := where.Open(a.Streams.LookupEnv, false)
			if err != nil {
				return console.Archive{}, err
			}
			defer opened.Close()
			keys, err := where.Keys(a.Streams.LookupEnv)
			if err != nil {
				return console.Archive{}, err
			}
			return readerOf(backup.Archive{Store: opened, Keys: keys})(ctx, group)
		})
	}
	return cmd
}

// readerOf reads the archives of a storage as "backup list" does, and the record of its scheduled drills.
func readerOf(in backup.Archive) console.Storage {
	return func(ctx context.Context, group string) (console.Archive, error) {
		s, err := restore.List(ctx, backup.Archive{Store: in.Store, Group: group, Keys: in.Keys})
		if err != nil {
			return console.Archive{}, err
		}
		archive := console.Archive{Backups: []console.Backup{}, Stored: s.Stored, Problems: append([]string{}, s.Problems...)}
		for _, w := range s.Backups {
			archive.Stored += w.Stored
			archive.Backups = append(archive.Backups, console.Backup{ID: w.ID, Server: w.Server, Stored: w.Stored, From: w.FromTime, To: w.ToTime, Lost: w.Lost})
		}
		// Package drills writes the record. It runs servers, so zeroctl does not import it.
		var record struct {
			Last *console.Drill `json:"last"`
		}
		if err := backupstore.GetJSON(ctx, in.Store, backupstore.Name(group)+"/drills/record.json", &record); err == nil {
			archive.Drill = record.Last
		} else if !errors.Is(err, backupstore.ErrNotFound) {
			archive.Problems = append(archive.Problems, fmt.Sprintf("the record of the restore tests cannot be read: %v", err))
		}
		return archive, nil
	}
}
