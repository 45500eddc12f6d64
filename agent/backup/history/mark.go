package history

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/backup/store"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/gtid"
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
	// Follows means that the group was a standby. The transactions of writers outside the group then continue State too.
	Follows bool `json:"follows,omitempty"`

	// Only MySQL has the other fields. See Describe.
	ServerUUID string    `json:"serverUuid,omitempty"`
	Purged     string    `json:"purged,omitempty"` // what precedes the server's oldest binary log
	Began      time.Time `json:"began,omitzero"`   // the creation of that file; zero if unknown
}

func markKey(a backup.Archive) string { return store.Name(a.Group) + "/primary.json" }

// Put replaces the archive's mark.
func (m Mark) Put(ctx context.Context, a backup.Archive) error {
	return store.PutJSON(ctx, a.Store, markKey(a), m)
}

// Position returns a MariaDB primary's position at the mark.
func (m Mark) Position() mysql.GTIDPos { return position(parse(m.State)) }

// Set is Position on either flavour.
func (m Mark) Set() gtid.Set {
	if state := setOf(m.State); state.IsMySQL() {
		return state
	}
	return m.Position().Set()
}

func (m Mark) valid() bool {
	return setOf(m.State).Union(setOf(m.Stored)).Union(setOf(m.Purged)).Err() == nil && !m.Time.IsZero()
}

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
	if !m.valid() {
		return Mark{}, fmt.Errorf("%s: %w: it lacks a GTID state or a time", markKey(a), store.ErrCorrupt)
	}
	return m, nil
}
