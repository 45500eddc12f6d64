package hosts

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/configs"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/users"
	"github.com/zerokeeper/zero/cli/internal/confedit"
	"github.com/zerokeeper/zero/cli/internal/containers"
	"github.com/zerokeeper/zero/cli/internal/setup"
	"github.com/zerokeeper/zero/transport/durable"
	"github.com/zerokeeper/zero/transport/tuning"
)

// seeder is one run of "zeroctl containers seed".
type seeder struct {
	applier
	volume, address, database, source string
	restore                           []string
}

func containerSeedCommand(a *app.App) *cobra.Command {
	s := &seeder{applier: applier{a: a}}
	cmd := &cobra.Command{
		Use: "seed", Short: "Start a new host group from a backup or from SQL scripts", Args: cobra.NoArgs,
		Long: `Runs in a database container before "zeroagent supervise". It acts only for the first of
--servers, on an unused volume, while the keepers have no host group and all other servers
are empty. It then restores a backup, or lets supervise run the first SQL scripts.`,
		Example: "  zeroctl containers seed --mysql db1:3306 --servers db1:3306,db2:3306 --restore storage=/backups",
		RunE:    func(cmd *cobra.Command, _ []string) error { return s.seed(cmd.Context()) },
	}
	f := cmd.Flags()
	f.StringVar(&s.volume, "volume", "/var/lib/zero", "the `directory` of supervise")
	f.StringVar(&s.address, "mysql", "", "this server, as in --servers")
	f.StringSliceVar(&s.group.Servers, "servers", nil, "all servers of the group, in the order of containers apply")
	f.StringArrayVar(&s.restore, "restore", nil, "run backup restore with this `flag=value`; repeatable")
	f.StringVar(&s.source, "restore-group", containers.HostGroup, "the host group that made the backup")
	f.StringVar(&s.database, "database", "app", "without --restore: the database in which the scripts run")
	f.DurationVar(&s.limit, "wait", 10*time.Minute, "how long to wait for the keepers and the other servers")
	return cmd
}

func (s *seeder) path(name string) string { return filepath.Join(s.volume, name) }

func (s *seeder) seed(ctx context.Context) error {
	if s.address == "" || len(s.group.Servers) == 0 || !users.PlainName.MatchString(s.database) {
		return exit.Usagef("want --mysql, --servers, and a --database of letters, digits, _ and -")
	}
	switch due, err := s.due(ctx); {
	case err != nil:
		return err
	case !due:
		s.a.Printer.Note("%s is not the empty first server of a new host group, so its volume stays as it is.", s.address)
		return nil
	case len(s.restore) == 0:
		return durable.Write(s.path(containers.VolumeFirst), []byte(s.database), 0o600)
	}
	staging := s.path(containers.VolumeStaging)
	restore, err := storageCommand(s.a, "restore", slices.Concat(s.restore, []string{"read-only", "dir=" + staging}))
	if err != nil {
		return exit.Usagef("--restore takes the flags of `zeroctl backup restore`, as in storage=/backups: %w", err)
	}
	if restore.Flags().Changed("table") || restore.Flags().Changed("database") {
		return exit.Usagef("--restore brings back a whole server, so it takes neither table nor database")
	}
	if err := os.RemoveAll(staging); err != nil {
		return err
	}
	restore.SetContext(ctx)
	if err := restore.RunE(restore, []string{s.source}); err != nil {
		return err
	}
	return errors.Join(os.Rename(staging, s.path(containers.VolumeData)), durable.SyncDir(s.volume))
}

// due asks no keeper about a volume in use, so that a restart depends on nothing.
func (s *seeder) due(ctx context.Context) (due bool, err error) {
	if s.address != s.group.Servers[0] {
		return false, nil
	}
	for _, name := range []string{containers.VolumeRecord, containers.VolumeData} {
		if _, err := os.Lstat(s.path(name)); !errors.Is(err, fs.ErrNotExist) {
			return false, err
		}
	}
	s.group.Name = containers.HostGroup
	if s.group.Keepers, err = s.a.Conn.Connect(); err != nil {
		return false, err
	}
	ctx, cancel := context.WithTimeout(ctx, s.limit)
	defer cancel()
	err = s.repeat(ctx, applyStage{func(ctx context.Context) (err error) {
		due, err = s.group.IsNew(ctx)
		return err
	}, time.Second})
	return due, err
}

// shareSettings gives the group the settings that a backup has brought to its first server, because no clone carries them.
// It cannot wait for a replica, because MySQL refuses a clone between servers that differ in collation_server.
// It acts only until the application has its user, so that a later run undoes nobody's change.
func (p *applier) shareSettings(ctx context.Context) error {
	if !p.group.Restored || len(p.group.Servers) == 1 {
		return nil
	}
	e := &configs.Editor{App: p.quiet()}
	e.Cluster = p.group.Cluster
	_, c, err := e.Live(ctx)
	if err != nil {
		return err
	}
	if _, known := c.User(p.account.Text(containers.Username)); known {
		return nil
	}
	now, err := e.AwaitSettings(ctx, p.group.Name, nil, p.limit)
	if err != nil {
		return err
	}
	var first, other map[string]string
	for _, s := range now.Servers {
		if s.Address == p.group.Servers[0] {
			first = s.Own
		} else if s.Own != nil {
			other = s.Own
		}
	}
	if first == nil || other == nil {
		return errors.New("the servers have not yet reported their settings")
	}
	maps.DeleteFunc(first, func(name, value string) bool {
		same, has := other[name]
		return has && same == value || tuning.Check(p.group.Flavor, name, value) != nil // status names what a group cannot have
	})
	if len(first) == 0 {
		return nil
	}
	if err := e.ApplySettings(ctx, p.group.Name, setup.DeclaredReason, confedit.SetSettings(p.group.Name, first), nil); err != nil {
		return fmt.Errorf("give all servers the backup's settings: %w", err)
	}
	return nil
}
