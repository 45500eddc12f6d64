//go:build linux && !portable

package backups

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/backup/crypt"
	"github.com/zerokeeper/zero/agent/backup/restore"
	backupstore "github.com/zerokeeper/zero/agent/backup/store"
	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/command"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/hangup"
	"github.com/zerokeeper/zero/cli/ctl/internal/lists"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/cli/internal/storage"
	"github.com/zerokeeper/zero/cli/internal/view"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/gtid"
)

// StorageCommands are the commands of "zeroctl backup" that open the storage or its keys. storage_other.go repeats their names.
func StorageCommands(a *app.App) []*cobra.Command {
	return []*cobra.Command{
		hangup.OutliveWaiting(a, enableCommand(a)), disableCommand(a),
		listCommand(a), verifyCommand(a), restoreCommand(a), drillCommand(a),
		findCommand(a), rewindCommand(a), fetchCommand(a), adoptCommand(a), keygenCommand(a),
		allowPlainCommand(a), cleanLoadCommand(a),
	}
}

// onStorage makes cmd work on the archive of its argument, without a keeper. It refuses a name that has no archive.
func onStorage(a *app.App, cmd *cobra.Command, run func(context.Context, backup.Archive) error) *cobra.Command {
	return withStorage(a, cmd, func(ctx context.Context, archive backup.Archive) error {
		if err := requireArchive(ctx, archive); err != nil {
			return err
		}
		return run(ctx, archive)
	})
}

// withStorage gives cmd the storage flags. The agent's variables stand in for missing flags, and
// the group's backup policy for a missing storage. The argument, if any, names the host group.
func withStorage(a *app.App, cmd *cobra.Command, run func(context.Context, backup.Archive) error) *cobra.Command {
	return withSettings(a, new(storage.Settings), cmd, run)
}

// withSettings is withStorage for a caller that reads the flags too.
func withSettings(a *app.App, own *storage.Settings, cmd *cobra.Command, run func(context.Context, backup.Archive) error) *cobra.Command {
	flags := own.CommandFlags()
	cmd.Flags().AddFlagSet(flags)
	if cmd.Args == nil {
		cmd.Args = command.OneName
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := storage.FillFromEnvironment(flags, a.Streams.LookupEnv); err != nil {
			return exit.Usagef("%w", err)
		}
		where := *own
		if where.Location == "" && !flags.Changed("storage") { // an empty variable in a script must not select the live repository
			var err error
			if where, err = underPolicy(cmd.Context(), a.Conn.Read, where, strings.Join(args, ""), a.Streams.LookupEnv); err != nil {
				return exit.Usagef("--storage is missing, and the keepers name no repository: %v", err)
			}
		}
		opened, err := where.Open(a.Streams.LookupEnv, false)
		if errors.Is(err, backupstore.ErrConfig) {
			return exit.Usagef("%w", err)
		} else if err != nil {
			return exit.BadInputf("%w", err)
		}
		defer opened.Close()
		keys, err := where.Keys(a.Streams.LookupEnv)
		if err != nil {
			return exit.BadInputf("%w", err)
		}
		switch err := run(cmd.Context(), backup.Archive{Store: opened, Group: strings.Join(args, ""), Keys: keys}); {
		case errors.Is(err, backupstore.ErrNoBucket), errors.Is(err, backupstore.ErrDenied), errors.Is(err, restore.ErrDirectory), errors.Is(err, crypt.ErrNoKey):
			return exit.BadInputf("%w", err)
		case errors.Is(err, backupstore.ErrUnavailable):
			return exit.Failedf(api.Common, "%w", err) // advice about keepers or --timeout would mislead
		default:
			return err
		}
	}
	return cmd
}

func listCommand(a *app.App) *cobra.Command {
	return withStorage(a, &cobra.Command{
		Use: "list [GROUP]", Short: "Show what a repository holds, or the full backups of a host group",
		Long: `With GROUP, shows its full backups and the targets that each can reach. Without GROUP, sums
up every host group in the repository, with the snapshots of the keepers. It needs no keeper.`,
		Example: "  zeroctl backup list --storage /mnt/backups\n  zeroctl backup list orders --storage /mnt/backups",
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				return nil
			}
			return command.OneName(cmd, args)
		},
	}, func(ctx context.Context, archive backup.Archive) error {
		if archive.Group == "" {
			return listStorage(ctx, a, archive)
		}
		if err := requireArchive(ctx, archive); err != nil {
			return err
		}
		done := a.Printer.Progress("reading the manifests")
		s, err := restore.List(ctx, archive)
		done()
		if err != nil {
			return err
		}
		return a.Printer.Answer(printer.Output{JSON: s, Text: func(t *text.Writer) { surveyText(t, s) }})
	})
}

// markSilence is the age at which the primary's mark shows that its agent has stopped renewing it.
const markSilence = time.Minute

func verifyCommand(a *app.App) *cobra.Command {
	var maxAge time.Duration
	var readScope func() (restore.Scope, error)
	cmd := onStorage(a, &cobra.Command{
		Use: "verify GROUP", Short: "Read every backup and binary log, and check for damage and gaps",
		Long: `Reads the host group's full backups, binary logs and snapshots, and compares the checksums.
Without the key of an encrypted object it compares the stored bytes, and says so.
--since, --until and --only narrow what it downloads, and leave out the snapshots. It still
finds gaps and missing objects in the whole archive.
Exit code 5 means damage, a gap, or no usable backup. It needs no keeper.`,
		Example: "  zeroctl backup verify orders --storage /mnt/backups",
	}, func(ctx context.Context, archive backup.Archive) error {
		if maxAge < 0 {
			return exit.Usagef("--max-age %v: want at least 0", maxAge)
		}
		scope, err := readScope()
		if err != nil {
			return err
		}
		began := a.Now() // the manifests are read first
		done := a.Printer.Progress("reading every object")
		s, err := scope.Verify(ctx, archive)
		if err == nil && s.Verified == nil {
			var problems []string
			problems, err = verifySnapshots(ctx, archive)
			s.Problems = append(s.Problems, problems...)
		}
		done()
		if err != nil {
			return err
		}
		if oldest := began.Add(-maxAge); maxAge > 0 && recoveryPoint(s).Before(oldest) {
			s.Problems = append(s.Problems, fmt.Sprintf("no backup reaches %s, which --max-age asks for", targetTime(oldest)))
		}
		if s.Verified != nil && *s.Verified == (restore.Objects{}) {
			s.Problems = append(s.Problems, "no object matches --since, --until and --only, so no checksum was compared")
		}
		if len(s.Problems) > 0 {
			err = exit.Unhealthyf("the backups of %s failed the verification", archive.Group)
		}
		return a.Printer.Answer(printer.Output{JSON: s, Err: err, Text: func(t *text.Writer) {
			surveyText(t, s)
			if err == nil && s.Verified != nil {
				t.Line("The checksums of %d full backups and %d segments match, and the binary logs have no gap. Nothing else was read.",
					s.Verified.Backups, s.Verified.Segments)
			} else if err == nil {
				t.Line("Every checksum matches, and the binary logs have no gap.")
			}
			if m := s.Primary; !m.Time.IsZero() && maxAge == 0 && began.Sub(m.Time) > markSilence {
				t.Line("No primary's agent has written to this archive since %s. With --max-age that is a problem.", targetTime(m.Time))
			}
			if e := s.Encryption; s.Verified == nil {
				uncheckedText(t, e)
			} else if e != nil && e.Locked != (restore.Objects{}) {
				t.Line("Of the objects whose key is missing, only the stored bytes were compared. Give their key with --identity-ref.")
			}
		}})
	})
	readScope = scopeFlags(a, cmd)
	cmd.Flags().DurationVar(&maxAge, "max-age", 0, "also fail unless a restore reaches a moment of this `age` or less, such as 5m")
	return cmd
}

// recoveryPoint returns the latest time up to which a restore has all of the primary's writes, or zero.
// A new backup serves no --to-time until a transaction or the primary's next mark follows it. If it reaches the
// position of the last mark, it still has everything up to that mark. Its own age proves nothing, because it may
// come from a lagging replica.
func recoveryPoint(s restore.Survey) time.Time {
	point, mark := s.Reached(), s.Primary
	for _, w := range s.Backups {
		end, err := gtid.Parse(w.ToGTID)
		if err == nil && !w.Lost && w.FromTime.After(mark.Time) && mark.Time.After(point) && end.Covers(mark.Set()) {
			point = mark.Time
		}
	}
	return point
}

// targetTime formats a time as --to-time takes it.
func targetTime(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.UTC().Format(time.RFC3339)
}

func surveyText(t *text.Writer, s restore.Survey) {
	t.Table([]string{"BACKUP", "SERVER", "STORED", "FROM TIME", "TO TIME", "FROM GTID", "TO GTID"}, lists.Map(s.Backups, func(w restore.Window) []any {
		to := targetTime(w.ToTime)
		if w.Lost {
			to = "(lost timeline)"
		}
		return []any{w.ID, w.Server, view.Size(uint64(w.Stored)), targetTime(w.FromTime), to, w.GTID, w.ToGTID}
	}))
	primary := "never confirmed"
	if m := s.Primary; !m.Time.IsZero() {
		primary = fmt.Sprintf("%s at %s, confirmed %s", m.Server, cmp.Or(m.Set().String(), "an empty position"), targetTime(m.Time))
	}
	fields := []string{"binary logs", fmt.Sprintf("%d segments, %s", s.Segments, view.Size(uint64(s.Stored))),
		"primary", primary, "lost timelines", strings.Join(s.Branches, " ")}
	for _, a := range s.Abandoned {
		fields = append(fields, "abandoned", fmt.Sprintf("after %s, by the in-place PITR of %s: restore, also in place, with --as-of %[2]s, or with --to-gtid %s",
			a.After, targetTime(a.Time), a.End))
	}
	for _, b := range s.Breaks {
		fields = append(fields, "new copy", fmt.Sprintf("of the source at %s: the earlier backups reach up to %s, with --to-gtid %s",
			targetTime(b.Time), targetTime(b.ToTime), b.ToGTID))
	}
	fields = append(fields, encryptionFields(s.Encryption)...)
	for _, w := range s.Backups {
		if w.Doubt != "" {
			fields = append(fields, "doubted", w.Doubted())
		}
	}
	for _, problem := range s.Problems {
		fields = append(fields, "problem", problem)
	}
	t.Line("")
	t.Fields(fields...)
}
