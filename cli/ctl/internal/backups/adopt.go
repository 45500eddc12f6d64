//go:build linux && !portable

package backups

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/backup/owner"
	backupstore "github.com/zerokeeper/zero/agent/backup/store"
	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/complete"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/lookup"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/transport/api"
)

// adoption is the answer of "zeroctl backup adopt".
type adoption struct {
	Cluster string `json:"cluster"`
	Before  string `json:"before"` // the owner so far; empty: none, or a damaged record
	Changed bool   `json:"changed"`
}

func adoptCommand(a *app.App) *cobra.Command {
	var yes bool
	cmd := withStorage(a, &cobra.Command{
		Use: "adopt GROUP [--yes]", Short: "Give a host group's archive to this cluster",
		Long: `An archive belongs to one cluster, and the agents of other clusters refuse to change it.
Agents adopt an archive themselves if their server provably continues it. Under
--backup-exclusive, a restored server never does. adopt is for the other cases.
It shows the owner, and with --yes gives the archive to the keepers' cluster.

The former owner's backups then stop, and this cluster's retention deletes the old backups.
For a directory, run the command as the user of the agents.`,
		Example: `  zeroctl backup adopt orders --storage /mnt/backups
  zeroctl backup adopt orders --storage /mnt/backups --yes`,
	}, func(ctx context.Context, archive backup.Archive) error { return adopt(ctx, a, archive, yes) })
	cmd.Flags().BoolVar(&yes, "yes", false, "change the owner")
	complete.Arg(a, cmd, lookup.GroupNames)
	return cmd
}

func adopt(ctx context.Context, a *app.App, archive backup.Archive, yes bool) error {
	var cluster api.ClusterViewAnswer
	if err := a.Conn.ReadOrFailFast(ctx, api.ClusterView, &cluster); err != nil {
		return err
	}
	if !slices.ContainsFunc(cluster.Groups, func(g api.Group) bool { return g.Name == archive.Group }) {
		return exit.Failedf(api.KeyMissing, "this cluster has no host group %q: `zeroctl group list` shows them", archive.Group)
	}
	before, err := owner.Of(ctx, archive)
	shown := cmp.Or(before, "none")
	if errors.Is(err, backupstore.ErrCorrupt) {
		shown = "unknown: the record is damaged"
	} else if err != nil {
		return err
	}
	result := adoption{Cluster: cluster.ClusterID, Before: before, Changed: yes && before != cluster.ClusterID}
	if result.Changed {
		if err := owner.Assign(ctx, archive, result.Cluster); err != nil {
			return err
		}
	}
	return a.Printer.Answer(printer.Output{JSON: result, Text: func(t *text.Writer) {
		t.Fields("this cluster", result.Cluster, "owner so far", shown)
		switch {
		case result.Changed:
			t.Line("The archive of %s now belongs to this cluster. The agents notice that within seconds.", archive.Group)
		case before == result.Cluster:
			t.Line("The archive of %s belongs to this cluster already.", archive.Group)
		default:
			t.Line("Nothing was changed. With --yes this cluster takes the archive, and its retention deletes the old backups.")
		}
	}})
}
