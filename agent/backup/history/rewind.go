package history

import (
	"context"
	"fmt"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/backup/store"
	"github.com/zerokeeper/zero/transport/gtid"
)

// Rewind says that a host group was about to abandon its history. The rewind has happened if Writer has written.
type Rewind struct {
	Writer uint32 `json:"writer"` // the server_id in the first GTIDs of the new history
	To     string `json:"to"`     // the position at which the histories part
	// Abandoned is the fenced primary. Its time has whole seconds, and the new history begins in a later second.
	Abandoned Mark `json:"abandoned"`
	// Origin takes Writer's part on MySQL, where Writer only names the record. It is the UUID in the new history's first GTID.
	Origin string `json:"origin,omitempty"`
}

// Opening returns the first GTID of a new history on MySQL, and nothing on MariaDB. It stands for no change, and is in no log.
func (r Rewind) Opening() gtid.Set {
	if r.Origin == "" {
		return gtid.Set{}
	}
	return setOf(r.Origin + ":1")
}

func rewindDir(a backup.Archive) string { return store.Name(a.Group) + "/rewinds" }

func (r Rewind) key(a backup.Archive) string {
	return fmt.Sprintf("%s/%d.json", rewindDir(a), r.Writer)
}

// Put stores the record.
func (r Rewind) Put(ctx context.Context, a backup.Archive) error {
	return store.PutJSON(ctx, a.Store, r.key(a), r)
}
