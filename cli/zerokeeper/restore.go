package main

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/daemon/settings"
	"github.com/zerokeeper/zero/cli/internal/link"
	"github.com/zerokeeper/zero/cluster"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/trust"
)

const tokensWithdrawn = "unused tokens and the first join files of proxies and agents are withdrawn: zeroctl trust token makes new ones"

// restoreCommand makes the data directory of a new group from a saved snapshot.
func (o *options) restoreCommand() *cobra.Command {
	var (
		snapshot string
		forget   bool
	)
	cmd := &cobra.Command{
		Use: "restore", Short: "Begin a new keeper group from a snapshot, in an empty data directory", Args: cobra.NoArgs,
		Long: `restore fills an empty or new data directory from a file of zeroctl snapshot save or
zeroctl backup fetch. Run it on one keeper, as that keeper's user and with its settings.
Then start that keeper, and let the others join with empty directories.

The group has a new cluster id and a higher epoch. Every host group is frozen until its
agents have reported the primary, or until zeroctl group thaw names it.

A site that is rebuilt on new hosts touches nothing outside itself until zeroctl backup
adopt. If only the keepers were lost, the first agent that reports ends that.

A snapshot holds no key. In a fleet with certificates, each keeper also needs the keepers'
join file, or a saved ca.key. Use --forget-trust if both are lost, or if the snapshot is
older than a rotation of the CA.`,
		Example: "  zerokeeper restore --snapshot zero.snap --data /var/lib/zero/keeper",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if snapshot == "" || o.data == "" {
				return errors.New("restore: --snapshot FILE and --data DIR are needed")
			}
			if err := o.identify(); err != nil {
				return fmt.Errorf("restore: %w", err)
			}
			saved, err := readSaved(snapshot)
			if err == nil && forget {
				saved, err = saved.WithoutTrust()
			}
			if err == nil {
				err = settings.MarkNew(o.data) // as the keepers that join this one
			}
			if err != nil {
				return fmt.Errorf("restore: %w", err)
			}
			cfg := cluster.DefaultConfig()
			cfg.Name, cfg.DataDir, cfg.Advertise, cfg.LogStore = o.name, o.data, o.advertise, o.logStore
			r, err := cluster.Restore(cfg, saved)
			if err != nil {
				return fmt.Errorf("restore: %w", err)
			}
			out := &printer{w: cmd.OutOrStdout()}
			out.line("restored", "the state of cluster %s at entry %d", r.Former, saved.Index())
			out.line("alone", "keeper %s at %s is the only member of the new cluster %s, with cluster epoch %d", o.name, o.advertise, r.ClusterID, r.Epoch)
			for _, g := range saved.Groups() {
				if !g.Removed {
					out.line("frozen", "host group %s, whose primary was %s", g.Name, g.Primary())
				}
			}
			if roster := saved.Trust(); roster != nil {
				out.line("trust", "fleet %s is %s: before its start, each keeper needs the keepers' join file", roster.Fleet, roster.Mode)
				out.line("or", "if the CA was rotated, the join file that rotate-ca wrote, or a saved ca.key in %s", link.TrustDir(o.data))
				out.line("ca", "%.12s; if a later rotation has retired it, restore again with --forget-trust", trust.Hash(roster.Authorities[len(roster.Authorities)-1]))
				out.line("tokens", tokensWithdrawn)
			} else if forget {
				out.line("trust", "forgotten: the fleet is open until its keepers have the newest join file, a saved ca.key, or the files of a new zeroctl trust init")
			}
			out.line("next", "start this keeper with that name and address, then the others, after zerokeeper reset if they have data")
			tellSuspension(out, saved)
			return out.err
		},
	}
	cmd.Flags().StringVar(&snapshot, "snapshot", "", "`file` of zeroctl snapshot save or zeroctl backup fetch")
	cmd.Flags().BoolVar(&forget, "forget-trust", false, "drop the snapshot's CA, identities, revocations and mode")
	return cmd
}

// tellSuspension says what keepers from a saved state leave alone. saved may be nil.
func tellSuspension(out *printer, saved *fsm.State) {
	if saved == nil || !fsm.Suspended(saved) {
		return
	}
	out.line("rebuilt", "a site on new hosts leaves the archive, the virtual IP and the receivers alone until zeroctl backup adopt; skip that in a rehearsal")
	out.line("living", "a fleet that has lost only its keepers needs no such command")
}
