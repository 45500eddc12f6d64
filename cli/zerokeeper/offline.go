package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/internal/link"
	"github.com/zerokeeper/zero/cluster"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// recoverTimeout bounds the requests to the other keepers.
const recoverTimeout = 30 * time.Second

// errNoData is for the commands that work on a directory.
var errNoData = errors.New("--data is needed: the directory of a keeper that does not run")

// inspectCommand prints what is in the data directory of a stopped keeper.
func (o *options) inspectCommand() *cobra.Command {
	var asJSON bool
	cmd := &cobra.Command{
		Use: "inspect", Short: "Show what the data directory of a stopped keeper holds", Args: cobra.NoArgs,
		Long: `inspect reads the same data as a starting keeper: identity, term, vote, every log entry
with its checksum, and the newest snapshot. It reports the resulting state and changes
nothing. The exit code is 1 if inspect finds a problem.`,
		Example: "  zerokeeper inspect --data /var/lib/zero/k1",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if o.data == "" {
				return errNoData
			}
			dir, err := cluster.OpenOffline(o.data, false, nil)
			if err != nil {
				return fmt.Errorf("inspect: %w", err)
			}
			defer dir.Close()
			in := dir.Inspect()
			if asJSON {
				err = json.NewEncoder(cmd.OutOrStdout()).Encode(in)
			} else {
				err = printInspection(cmd.OutOrStdout(), in)
			}
			if err == nil && len(in.Problems) > 0 {
				err = fmt.Errorf("inspect: %d problems", len(in.Problems))
			}
			return err
		},
	}
	cmd.Flags().BoolVar(&asJSON, "json", false, "print JSON")
	return cmd
}

func printInspection(w io.Writer, in cluster.Inspection) error {
	out := &printer{w: w}
	out.line("directory", "%s", in.Dir)
	out.line("member", "%s (%s), start %s", in.MemberID, in.Name, in.Incarnation)
	out.line("cluster", "%s, epoch %d", in.ClusterID, in.Epoch)
	out.line("term", "%d; last vote in term %d for %s", in.Term, in.VoteTerm, in.Vote)
	out.line("log", "%d to %d (%d entries, %d bytes), the last of term %d", in.First, in.Last, in.Entries, in.Bytes, in.LastTerm)
	for _, s := range in.Snapshots {
		out.line("snapshot", "%s: entry %d, term %d, %d bytes", s.ID, s.Index, s.Term, s.Bytes)
	}
	for _, s := range in.Configuration {
		kind := "voter"
		if !s.Voter {
			kind = "non-voter"
		}
		out.line(kind, "%s at %s", s.ID, s.Address)
	}
	out.line("state", "entry %d, hash %s (with what may not be committed)", in.StateIndex, in.StateHash)
	for _, p := range in.Problems {
		out.line("PROBLEM", "%s", p)
	}
	return out.err
}

// printer keeps the first error.
type printer struct {
	w   io.Writer
	err error
}

func (p *printer) line(name, format string, args ...any) {
	if p.err == nil {
		_, p.err = fmt.Fprintf(p.w, "%-10s "+format+"\n", append([]any{name}, args...)...)
	}
}

func (o *options) recoverCommand() *cobra.Command {
	var (
		skip       uint64
		alone, yes bool
		snapshot   string
	)
	cmd := &cobra.Command{
		Use: "recover", Short: "Repair a keeper group that cannot recover automatically (offline, dangerous)", Args: cobra.NoArgs,
		Long: `recover works on the data directory of a stopped keeper. Without --yes it only prints
its plan. With --yes it keeps a backup of the log. All modes raise the cluster epoch,
so that proxies and agents recognise earlier decisions. All freeze every host group
until its agents have reported the primary.

Use --skip INDEX when all keepers halt at the same log entry. recover replaces that
entry with an entry that only raises the epoch. Run the same binary on EVERY keeper of
the group before you start any of them.

Use --alone when a majority of the keepers is permanently lost. This keeper becomes the
only member of a new group with a new id. Data that only the other keepers had is
missing from the new group. Then let new keepers join. An old keeper can join only after
you run zerokeeper reset there.

With --snapshot FILE, the keeper continues as with --alone, but with the state that zeroctl
snapshot save wrote to FILE. For an empty data directory, use zerokeeper restore.

If the other keepers survived, they remain the old group, and each group refuses the
other's keepers. zeroctl status then says what to do.`,
		Example: `  zerokeeper recover --data /var/lib/zero/k1 --skip 4711
  zerokeeper recover --data /var/lib/zero/k1 --skip 4711 --yes
  zerokeeper recover --data /var/lib/zero/k1 --snapshot zero.snap --yes`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			switch {
			case o.data == "":
				return errNoData
			case (alone || snapshot != "") == cmd.Flags().Changed("skip"):
				return errors.New("recover: one of --skip INDEX, --alone and --snapshot FILE is needed")
			}
			saved, err := readSaved(snapshot)
			if err != nil {
				return fmt.Errorf("recover: %w", err)
			}
			dir, err := cluster.OpenOffline(o.data, true, nil)
			if err != nil {
				return fmt.Errorf("recover: %w", err)
			}
			out := cmd.OutOrStdout()
			if alone || saved != nil {
				err = o.alone(cmd.Context(), out, dir, saved, yes)
			} else {
				err = skipEntry(out, dir, skip, yes)
			}
			if err = errors.Join(err, dir.Close()); err != nil {
				return fmt.Errorf("recover: %w", err)
			}
			return nil
		},
	}
	cmd.Flags().Uint64Var(&skip, "skip", 0, "index of the log entry to skip")
	cmd.Flags().BoolVar(&alone, "alone", false, "make this keeper the only one of its group")
	cmd.Flags().StringVar(&snapshot, "snapshot", "", "as --alone, with the state that zeroctl snapshot save wrote to `file`")
	cmd.Flags().BoolVar(&yes, "yes", false, "apply the change")
	return cmd
}

func skipEntry(w io.Writer, dir *cluster.Offline, index uint64, yes bool) error {
	r, err := dir.Skip(index, yes)
	if err != nil {
		return err
	}
	out := &printer{w: w}
	out.line("entry", "%d of term %d halts this keeper: %s", r.Index, r.Term, r.Was)
	if !yes {
		out.line("would", "replace it by one that raises the cluster epoch to %d, and keep the log as it is beside it. What it should have done is lost", r.Epoch)
		out.line("next", "run it again with --yes, and on EVERY keeper of the group before any is started")
		return out.err
	}
	out.line("replaced", "it raises the cluster epoch to %d now", r.Epoch)
	out.line("backup", "%s", r.Backup)
	if r.Next != "" {
		out.line("next", "it halts again at %s", r.Next)
		return out.err
	}
	out.line("next", "do the same on EVERY keeper of the group, and compare entry, term and epoch; then start them")
	return out.err
}

// readSaved reads a file of zeroctl snapshot save, and suspends its fleet. An empty path gives nil.
func readSaved(path string) (*fsm.State, error) {
	if path == "" {
		return nil, nil
	}
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	in := bufio.NewReader(f)
	saved, err := fsm.ReadSnapshot(in)
	if _, end := in.Peek(1); err == nil && end == nil {
		err = errors.New("other data follows its end")
	}
	if err != nil {
		return nil, fmt.Errorf("%s is no usable snapshot: %w", path, err)
	}
	return fsm.Suspend(saved)
}

// alone begins a new group with this keeper, and with the saved state unless that is nil.
func (o *options) alone(ctx context.Context, w io.Writer, dir *cluster.Offline, saved *fsm.State, yes bool) error {
	if err := o.network.LoadTrust(o.data); err != nil {
		return err
	}
	peers, err := o.network.Keepers(link.Caller{Keepers: []string{o.listen}, Hello: api.HelloRequest{Role: api.RoleKeeper, ID: "recover"}})
	if err != nil {
		return err
	}
	defer peers.Close()
	ctx, cancel := context.WithTimeout(ctx, recoverTimeout)
	defer cancel()
	var r cluster.Recovery
	if saved == nil {
		r, err = dir.Alone(ctx, cluster.PeersOver(peers), yes)
	} else {
		r, err = dir.Restore(ctx, cluster.PeersOver(peers), saved, yes)
	}
	if err != nil {
		return err
	}
	out := &printer{w: w}
	switch {
	case !yes && saved != nil:
		out.line("would", "begin a new group with this keeper as the only member, the state of cluster %s at entry %d, and cluster epoch %d",
			saved.ClusterID(), saved.Index(), r.Epoch)
		out.line("lost", "this keeper's own state, and whatever was changed after the snapshot was saved")
	case !yes:
		out.line("would", "begin a new group with this keeper as the only member, everything in its log up to entry %d, and cluster epoch %d", r.Index-1, r.Epoch)
		out.line("lost", "whatever was acknowledged and is not in this log. Of all keepers that are left, recover the one whose log ends last (zerokeeper inspect)")
	default:
		out.line("alone", "this keeper is the only member of the new cluster %s, which begins at entry %d and raises the cluster epoch to %d", r.ClusterID, r.Index, r.Epoch)
		out.line("backup", "%s", r.Backup)
		if err := o.recertify(out); err != nil {
			return err
		}
	}
	for _, other := range r.Others {
		out.line("removed", "%s, which stays a member of cluster %s", other, r.Former)
	}
	tellSuspension(out, saved)
	out.line("next", "never start those again with their old directories: delete these, and let them join as new members")
	out.line("if", "they still serve, two groups live: compare them first, because data that only the discarded group has is lost")
	if !yes {
		out.line("then", "run it again with --yes")
	}
	return out.err
}

// recertify gives the recovered keeper a key that no daemon knows as replaced.
func (o *options) recertify(out *printer) error {
	ca, err := o.network.Recertify()
	if err != nil {
		return fmt.Errorf("the log is recovered, and the keeper has no new key, so the daemons may refuse it: fix that, and run recover again: %w", err)
	}
	if ca != "" {
		out.line("trust", "this keeper has a new key, signed by the CA %.12s; the other keepers need that CA's join file, or a token", ca)
		out.line("if", "zeroctl trust rotate-ca has retired that CA, run zerokeeper trust reset, and give every keeper the newest join file")
		out.line("tokens", tokensWithdrawn)
	}
	return nil
}
