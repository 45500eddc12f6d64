package link

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/transport/durable"
)

// TrustCommand is the command "trust" of a daemon that locks its data directory with durable.Lock.
func TrustCommand(dataDir *string) *cobra.Command {
	cmd := &cobra.Command{Use: "trust", Short: "Manage the identity in the data directory", Args: cobra.NoArgs}
	cmd.AddCommand(ResetCommand(dataDir, func(dir string) error {
		lock, err := durable.Lock(dir)
		if err != nil {
			return err
		}
		return lock.Close()
	}))
	return cmd
}

// ResetCommand is a daemon's "trust reset". stopped fails while a daemon uses the directory.
func ResetCommand(dataDir *string, stopped func(dir string) error) *cobra.Command {
	var open bool
	cmd := &cobra.Command{
		Use: "reset", Short: "Give up the stopped daemon's identity, so that it can enrol anew", Args: cobra.NoArgs,
		Long: `reset is for an identity that is damaged, or of a retired CA or another fleet. Run it as the
daemon's user and with its settings. It sets the key and the certificate list aside, and keeps
all other state. A daemon of a fleet that requires mTLS still requires it, unless you give --open.`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if !exists(*dataDir) {
				return fmt.Errorf("trust reset: --data %q is no daemon's data directory", *dataDir)
			}
			err := stopped(*dataDir)
			if err == nil {
				err = reset(*dataDir, open, cmd.OutOrStdout())
			}
			if err != nil {
				return fmt.Errorf("trust reset: %w", err)
			}
			return nil
		},
	}
	cmd.Flags().BoolVar(&open, "open", false, "also forget that the fleet required mTLS")
	return cmd
}

// reset keeps the former files, because a keeper's may hold the last copy of the CA's key.
func reset(dataDir string, open bool, out io.Writer) error {
	dir, said := TrustDir(dataDir), "the daemon has no identity"
	forget := func(path string) error { return os.Truncate(path, 0) } // the roster goes, and the mark stays
	if open {
		forget = os.Remove
	}
	if err := forget(dir + closedSuffix); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if exists(dir) {
		aside := dir + ".before-reset"
		for n := 2; exists(aside); n++ {
			aside = fmt.Sprintf("%s.before-reset-%d", dir, n)
		}
		if err := os.Rename(dir, aside); err != nil {
			return err
		}
		said = "the former identity is in " + aside
	}
	if err := durable.SyncDir(dataDir); err != nil {
		return err
	}
	next := "give the daemon a new join file, such as a token of `zeroctl trust token ROLE NAME --replace`, or your own PKI's files, and start it"
	if open {
		next = "start the daemon: its links are plain until it enrols"
	}
	_, err := fmt.Fprintf(out, "%s\nnext: %s\n", said, next)
	return err
}
