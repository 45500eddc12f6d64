package restore

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"

	"github.com/zerokeeper/zero/agent/backup/owner"
	"github.com/zerokeeper/zero/agent/backup/store"
)

// leastServerID keeps a drawn server_id above those that people choose.
const leastServerID = 1 << 24

// drawServerID chooses the id that NewTimeline asks for. With its former id, a MariaDB server would reuse the GTIDs after
// the target. The position stays as it is, so the server can become a replica too. MySQL draws a new server_uuid by itself.
func (r *Request) drawServerID(ctx context.Context, t *settings) error {
	if !r.NewTimeline || r.base.MySQL() {
		return nil
	}
	switch exclusive, err := owner.Exclusive(ctx, r.Archive); {
	case errors.Is(err, store.ErrCorrupt), errors.Is(err, store.ErrDenied): // that record must not stop a restore
		t.warn("choose a new server_id for the result yourself: %v", err)
	case err != nil:
		return err
	case exclusive:
		r.serverID = fmt.Sprint("server_id=", leastServerID+rand.IntN(math.MaxInt32-leastServerID))
	}
	return nil
}

func (r *Request) writeServerID(s *stage) error {
	if r.serverID == "" {
		return nil
	}
	file, err := os.OpenFile(filepath.Join(s.path(dataDir), OptionFile), os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(file, "# A new id, so that this server reuses no GTID of the archive. Give it to one server only.\n%s\n", r.serverID)
	return errors.Join(err, file.Close())
}
