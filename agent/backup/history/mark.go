package history

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/backup/store"
	"github.com/zerokeeper/zero/agent/mysql"
)

// Mark says that a server was the confirmed primary at Time. State contains every transaction committed before Time.
type Mark struct {
	Server   string    `json:"server"`
	ServerID uint32    `json:"serverId"`
	State    string    `json:"state"`
	Time     time.Time `json:"time"`
	// Archived is the time before which continuous mode had archived everything of that server; zero without that mode.
	Archived time.Time `json:"archived,omitzero"`
	// Stored is the part of State that continuous mode had archived. It is empty without that mode, and in earlier releases.
	Stored string `json:"stored,omitempty"`
}

func markKey(a backup.Archive) string { return store.Name(a.Group) + "/primary.json" }

// Put replaces the archive's mark.
func (m Mark) Put(ctx context.Context, a backup.Archive) error {
	return store.PutJSON(ctx, a.Store, markKey(a), m)
}

// Position returns the primary's position at the mark.
func (m Mark) Position() mysql.GTIDPos { return position(parse(m.State)) }

// End is Archived, advanced to what the mark says was archived. It shows the loss of the last segments, which leaves no gap.
func (l Line) End() mysql.GTIDPos {
	end, mark := l.Archived(), l.tree.Mark
	if stored := position(parse(mark.Stored)); l.Passes(stored, mark.Time) {
		return end.Merge(stored)
	}
	return end
}

// readMark returns the zero Mark if the archive has none.
func readMark(ctx context.Context, a backup.Archive) (Mark, error) {
	var m Mark
	switch err := store.GetJSON(ctx, a.Store, markKey(a), &m); {
	case errors.Is(err, store.ErrNotFound):
		return Mark{}, nil
	case err != nil:
		return Mark{}, err
	}
	_, badState := mysql.ParseGTIDState(m.State)
	if _, badStored := mysql.ParseGTIDState(m.Stored); badState != nil || badStored != nil || m.Time.IsZero() {
		return Mark{}, fmt.Errorf("%s: %w: it lacks a GTID state or a time", markKey(a), store.ErrCorrupt)
	}
	return m, nil
}
