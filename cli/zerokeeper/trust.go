package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/internal/link"
	"github.com/zerokeeper/zero/cluster"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/trust"
)

// recordTimeout bounds telling the keepers of a new operator.
const recordTimeout = 5 * time.Second

// trustCommand has the commands that use a keeper's CA key.
func (o *options) trustCommand() *cobra.Command {
	var out string
	operator := &cobra.Command{
		Use: "operator NAME", Short: "Make an operator's identity with this keeper's CA key", Args: cobra.ExactArgs(1),
		Long: `operator is for a fleet whose operators have all lost their identities, or let them
expire. Run it on a keeper's host, as that keeper's user and with its settings. The keeper
may be running, and the command needs no quorum.

The identity holds a private key. The keepers record it, so that zeroctl trust list shows
it and zeroctl trust revoke ends it. Other keys of that name stay valid.`,
		Example: "  zerokeeper trust operator ann --data /var/lib/zero/keeper --out ann.pem",
		RunE: func(cmd *cobra.Command, args []string) error {
			issued, err := o.issueOperator(args[0])
			if err == nil && out == "" {
				_, err = cmd.OutOrStdout().Write(issued.File())
			} else if err == nil {
				err = createSecret(out, issued.File())
			}
			if err != nil {
				return fmt.Errorf("trust operator: %w", err)
			}
			id, _ := issued.Identity()
			note := &printer{w: cmd.ErrOrStderr()}
			note.line("issued", "operator %s of fleet %s, valid until %s", id.Name, id.Fleet, issued.Expires().UTC().Format(time.DateOnly))
			note.line("key", "%s", id.Key)
			if err := o.record(cmd.Context(), issued); err != nil {
				note.line("unrecorded", "the keepers have not confirmed it: %v", err)
				note.line("revoke", "with: zeroctl trust revoke operator %s --key %s", id.Name, id.Key)
			}
			note.line("next", "move the file to the operator's machine with mode 0600, and use it with zeroctl --identity")
			return note.err
		},
	}
	operator.Flags().StringVar(&out, "out", "", "new `file` for the identity (default: standard output)")
	cmd := &cobra.Command{Use: "trust", Short: "Use the CA key or the identity in a keeper's data directory", Args: cobra.NoArgs}
	cmd.AddCommand(operator, link.ResetCommand(&o.data, notRunning))
	return cmd
}

// notRunning fails while a keeper has the directory open. A missing or damaged log is no obstacle.
func notRunning(dir string) error {
	switch offline, err := cluster.OpenOffline(dir, false, nil); {
	case err == nil:
		return offline.Close()
	case errors.Is(err, cluster.ErrInUse):
		return err
	}
	return nil
}

func (o *options) issueOperator(name string) (*trust.Holder, error) {
	if o.data == "" {
		return nil, errors.New("--data is needed: the directory of a keeper")
	}
	if err := o.network.LoadTrust(o.data); err != nil {
		return nil, err
	}
	held := o.network.Trust
	ca := held.Authority()
	switch {
	case held.External():
		return nil, errors.New("this keeper has no CA key, because it uses your own PKI: have that PKI issue the identity")
	case ca == nil && held.Damage() != nil:
		return nil, fmt.Errorf("%w: try another keeper", held.Damage())
	case ca == nil:
		return nil, fmt.Errorf("%s has no key of the fleet's CA: check --data, or try another keeper", link.TrustDir(o.data))
	}
	return ca.Issue(api.Identity{Role: api.RoleOperator, Name: name})
}

// createSecret writes a new file that only its owner can read.
func createSecret(path string, content []byte) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(content)
	if err = errors.Join(err, f.Sync(), f.Close()); err != nil {
		return errors.Join(err, os.Remove(path))
	}
	return nil
}

// record shows the identity to the leader, which then lists it.
func (o *options) record(ctx context.Context, issued *trust.Holder) error {
	if err := o.identify(); err != nil {
		return err
	}
	id, _ := issued.Identity()
	as := link.Network{Relays: o.network.Relays, Trust: issued}
	keepers, err := as.Keepers(link.Caller{Keepers: append([]string{o.advertise}, o.join...), Hello: api.HelloRequest{Role: id.Role, ID: id.Name}})
	if err != nil {
		return err
	}
	defer keepers.Close()
	ctx, cancel := context.WithTimeout(ctx, recordTimeout)
	defer cancel()
	return rpc.Call(ctx, keepers.Query, api.TrustSync, nil, api.SyncRequest{Holds: issued.Roster()}, nil)
}
