package keepers

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"os"
	"time"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/command"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/files"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/cli/internal/view"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// SnapshotCommand is "zeroctl snapshot".
func SnapshotCommand(a *app.App) *cobra.Command {
	return command.Parent("snapshot", "Copies of the keepers' state", snapshotSaveCommand(a))
}

// snapshotTime extends --timeout for a large snapshot. The keepalive drops a silent keeper much sooner.
const snapshotTime = 10 * time.Minute

// savedSnapshot is the JSON of "snapshot save".
type savedSnapshot struct {
	File   string `json:"file"`
	Bytes  int    `json:"bytes"`
	SHA256 string `json:"sha256"` // of the file
	Index  uint64 `json:"index"`
	Term   uint64 `json:"term"`
	Hash   string `json:"hash"` // of the state
}

func snapshotSaveCommand(a *app.App) *cobra.Command {
	var force bool
	cmd := &cobra.Command{
		Use: "save FILE", Short: "Save the state of the keepers to a file", Args: cobra.ExactArgs(1),
		Long: `Writes the leader's current state to FILE, atomically, and syncs the file to disk.
zeroctl then reads the snapshot back; exit code 5 means that this check failed.
Overwriting an existing file needs --force. "zerokeeper restore" restores it.`,
		Example: "  zeroctl snapshot save zero-$(date +%F).snap",
		RunE: func(cmd *cobra.Command, args []string) error {
			if _, err := os.Lstat(args[0]); err == nil && !force {
				return exit.BadInputf("%s exists; give another name, or --force to overwrite it", args[0])
			}
			done := a.Printer.Progress("saving a snapshot")
			defer done()
			snapshot, err := fetchSnapshot(cmd.Context(), a)
			if err != nil {
				return err
			}
			if err := files.Save(args[0], snapshot.data, force); err != nil {
				return err
			}
			sum := sha256.Sum256(snapshot.data)
			saved := savedSnapshot{
				File: args[0], Bytes: len(snapshot.data), SHA256: hex.EncodeToString(sum[:]),
				Index: snapshot.Index, Term: snapshot.Term, Hash: snapshot.Hash,
			}
			bad := snapshot.verify()
			done()
			return a.Printer.Answer(printer.Output{JSON: saved, Err: bad, Text: func(t *text.Writer) {
				t.Fields("file", saved.File, "size", view.Size(uint64(saved.Bytes)), "sha256", saved.SHA256,
					"index", fmt.Sprint(saved.Index), "term", fmt.Sprint(saved.Term), "state hash", saved.Hash)
			}})
		},
	}
	cmd.Flags().BoolVar(&force, "force", false, "overwrite FILE")
	return cmd
}

// snapshot is a snapshot on its way from a keeper.
type snapshot struct {
	*api.SnapshotSaved // nil until it begins
	data               []byte
}

// fetchSnapshot reads the leader's state into memory, so the keeper never waits for the local disk. verify needs
// the bytes anyway.
func fetchSnapshot(ctx context.Context, a *app.App) (*snapshot, error) {
	client, err := a.Conn.Connect()
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, a.Conn.Timeout+snapshotTime)
	defer cancel()
	s := new(snapshot)
	err = client.ReadStream(ctx, api.SnapshotSave, api.SnapshotSaveRequest{}, func() func([]byte) error {
		*s = snapshot{data: s.data[:0]}
		return s.take
	})
	if err == nil && len(s.data) == 0 {
		err = exit.Failedf(api.DataRead, "the keeper's snapshot is empty; nothing was written")
	}
	return s, err
}

// take receives a part: first the JSON header, then data.
func (s *snapshot) take(part []byte) error {
	if s.SnapshotSaved != nil {
		s.data = append(s.data, part...)
		return nil
	}
	if err := json.Unmarshal(part, &s.SnapshotSaved); err != nil || s.SnapshotSaved == nil {
		return api.Errorf(api.DataRead, "the keeper's answer does not begin as a snapshot does: %v", err)
	}
	return nil
}

// verify reads a snapshot as a keeper would. An unreadable snapshot is still kept: it may be newer than this
// zeroctl.
func (s *snapshot) verify() error {
	state, err := fsm.ReadSnapshot(bytes.NewReader(s.data))
	if err != nil {
		return exit.Unhealthyf("the snapshot was saved, but this zeroctl cannot read it: %w", err)
	}
	hash := state.Hash()
	if got := hex.EncodeToString(hash[:]); got != s.Hash || state.Index() != s.Index {
		return exit.Unhealthyf("the snapshot was saved, but it is not what the keeper said: hash %s at index %d, not %s at %d", got, state.Index(), s.Hash, s.Index)
	}
	return nil
}
