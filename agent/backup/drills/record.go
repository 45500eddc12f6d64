package drills

import (
	"context"
	"errors"
	"time"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/backup/internal/claim"
	"github.com/zerokeeper/zero/agent/backup/store"
)

// record is what the group's drills have shown. It is not encrypted.
type record struct {
	Since  time.Time `json:"since"` // the start of the first drill
	Last   result    `json:"last,omitzero"`
	Passed result    `json:"passed,omitzero"`
}

// result is a drill that has judged the archive.
type result struct {
	Server   string    `json:"server"`
	Started  time.Time `json:"started"`
	Ended    time.Time `json:"ended"`
	Newest   string    `json:"newest"` // the id of the newest full backup at the start
	Error    string    `json:"error,omitempty"`
	Backup   string    `json:"backup,omitempty"` // from which the drill restored
	Position string    `json:"position,omitempty"`
	Point    time.Time `json:"point,omitzero"`
	Rows     string    `json:"rows,omitempty"` // what it has compared with the primary
}

func dir(a backup.Archive) string       { return store.Name(a.Group) + "/drills" }
func recordKey(a backup.Archive) string { return dir(a) + "/record.json" }

// readRecord returns the zero record for a missing or damaged one. A drill is then due, and replaces it.
func readRecord(ctx context.Context, a backup.Archive) (r record, _ error) {
	err := store.GetJSON(ctx, a.Store, recordKey(a), &r)
	if errors.Is(err, store.ErrNotFound) || errors.Is(err, store.ErrCorrupt) {
		return record{}, nil
	}
	return r, err
}

// due reports whether the slot needs a drill. A new full backup may mend a failed drill, so it gets one at once.
func (r record) due(slot time.Time, newest string) bool {
	wrongClock := time.Until(r.Last.Ended) > claim.Life
	return newest != "" && (r.Last.Started.Before(slot) || wrongClock || r.Last.Error != "" && r.Last.Newest != newest)
}

func (r record) with(last result) record {
	r.Last = last
	if last.Error == "" {
		r.Passed = last
	}
	return r
}
