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
	Resumed bool   `json:"resumed,omitempty"` // a rebuilt site has taken the service address and the receivers
}

func adoptCommand(a *app.App) *cobra.Command {
	d := &adopter{App: a}
	cmd := withStorage(a, &cobra.Command{
		Use: "adopt GROUP [--yes]", Short: "Give a host group's archive to this cluster",
		Long: `An archive belongs to one cluster, and the agents of other clusters refuse to change it.
Agents adopt an archive themselves if their server provably continues it. Under
--backup-exclusive, a restored server never does. adopt is for the other cases.
It shows the owner, and with --yes gives the archive to the keepers' cluster.

At a site that was rebuilt from backups, --yes also resumes the virtual IP, the receivers
and the hooks, even if the repository cannot be written. Do not run it in a rehearsal.

The former owner's backups then stop, and this cluster's retention deletes the old backups.
For a directory, run the command as the user of the agents.`,
		Example: `  zeroctl backup adopt orders --storage /mnt/backups
  zeroctl backup adopt orders --storage /mnt/backups --yes`,
	}, d.adoptArchive)
	inRepository := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := d.adoptSite(cmd.Context(), args[0]); err != nil {
			return err
		}
		err := inRepository(cmd, args)
		if err != nil && d.suspended && d.yes {
			a.Printer.Warn("the virtual IP and the receivers are resumed, but not the archive: repeat the command when the repository can be written")
		}
		return err
	}
	cmd.Flags().BoolVar(&d.yes, "yes", false, "change the owner")
	complete.Arg(a, cmd, lookup.GroupNames)
	return cmd
}

// adopter is one run of the command.
type adopter struct {
	*app.App
	yes bool

	cluster   api.ClusterViewAnswer
	unread    error // why cluster is empty; an error in the storage flags comes first
	suspended bool
}

// adoptSite comes before the repository is opened, which may fail or hang.
func (d *adopter) adoptSite(ctx context.Context, group string) error {
	d.unread = d.Conn.ReadOrFailFast(ctx, api.ClusterView, &d.cluster)
	d.suspended = slices.ContainsFunc(d.cluster.Groups, func(g api.Group) bool { return g.Name == group && g.Suspended })
	if !d.suspended || !d.yes {
		return nil
	}
	return resume(ctx, d.App, d.cluster)
}

func (d *adopter) adoptArchive(ctx context.Context, archive backup.Archive) error {
	if d.unread != nil {
		return d.unread
	}
	cluster := d.cluster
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
	result := adoption{Cluster: cluster.ClusterID, Before: before, Changed: d.yes && before != cluster.ClusterID, Resumed: d.yes && d.suspended}
	if result.Changed {
		if err := owner.Assign(ctx, archive, result.Cluster); err != nil {
			return err
		}
	}
	return d.Printer.Answer(printer.Output{JSON: result, Text: func(t *text.Writer) {
		t.Fields("this cluster", result.Cluster, "owner so far", shown)
		switch {
		case result.Changed:
			t.Line("The archive of %s now belongs to this cluster. The agents notice that within seconds.", archive.Group)
		case before == result.Cluster:
			t.Line("The archive of %s belongs to this cluster already.", archive.Group)
		default:
			t.Line("Nothing was changed. With --yes this cluster takes the archive, and its retention deletes the old backups.")
		}
		if result.Resumed {
			t.Line("The virtual IP and the receivers are resumed. This site takes the address once no other machine answers there.")
		} else if d.suspended {
			t.Line("This site was restored from backups, so --yes also resumes the virtual IP and the receivers. Do not give it in a rehearsal.")
		}
	}})
}
