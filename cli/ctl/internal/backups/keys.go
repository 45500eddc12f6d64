//go:build linux && !portable

package backups

import (
	"errors"
	"fmt"
	"io/fs"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/agent/backup/crypt"
	"github.com/zerokeeper/zero/agent/backup/restore"
	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/files"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
)

// newKey is the answer of "zeroctl backup keygen".
type newKey struct {
	Recipient string `json:"recipient"`
	File      string `json:"file"`
}

func keygenCommand(a *app.App) *cobra.Command {
	return &cobra.Command{
		Use: "keygen FILE", Short: "Make a key pair for encrypted backups", Args: cobra.ExactArgs(1),
		Long: `Writes a new private key into FILE, which must not exist, and prints its public key.
The agents get the public key as --backup-recipients. Nobody can read the backups
without FILE, so keep copies of it outside the site. It needs no keeper.`,
		Example: "  zeroctl backup keygen /etc/zero/backup.key",
		RunE: func(_ *cobra.Command, args []string) error {
			keyFile, recipient, err := crypt.Generate()
			if err != nil {
				return err
			}
			if err := files.WriteKey(args[0], keyFile); errors.Is(err, fs.ErrExist) {
				return exit.BadInputf("%s exists, and backups may need the key in it: choose another file", args[0])
			} else if err != nil {
				return exit.BadInputf("cannot write the private key: %w", err)
			}
			return a.Printer.Answer(printer.Output{JSON: newKey{recipient, args[0]}, Text: func(t *text.Writer) { t.Line("%s", recipient) }})
		},
	}
}

// encryptionFields says which key reads how much of an archive.
func encryptionFields(e *restore.Encryption) (fields []string) {
	if e == nil {
		return nil
	}
	for _, key := range e.Keys {
		fields = append(fields, "encrypted to", key.Recipient+": "+objectsText(key.Objects, e.All))
	}
	if e.Plain != (restore.Objects{}) {
		fields = append(fields, "plain text", objectsText(e.Plain, e.All))
	}
	return fields
}

// uncheckedText says what a verification has left out for the lack of a key.
func uncheckedText(t *text.Writer, e *restore.Encryption) {
	if e != nil && e.Locked != (restore.Objects{}) {
		t.Line("Not decrypted: %s. Only their stored bytes were compared with the manifests.", objectsText(e.Locked, e.All))
		t.Line("That does not show that a key opens them, or that their content is whole. Give their key with --identity-ref.")
	}
}

func objectsText(some, all restore.Objects) string {
	return fmt.Sprintf("%d of %d full backups, %d of %d segments, %d of %d snapshots",
		some.Backups, all.Backups, some.Segments, all.Segments, some.Snapshots, all.Snapshots)
}
