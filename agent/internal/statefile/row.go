package statefile

import (
	"os"
	"path/filepath"
	"slices"
)

// Row declares one entry of the data directory.
type Row struct {
	Name    string // for an Unmanaged entry, a pattern of filepath.Match
	Content string
	Storage Storage

	Damage      Damage
	Consequence string // of damage, for the manual
	Failure     Failure
	ClearedBy   []Event
}

// Storage is how a file is written.
type Storage int

const (
	Unmanaged    Storage = iota // no state file: a directory, a log or a lock, of which the table has only the name
	Synced                      // replaced atomically, and on the disk when Write returns
	SyncedPublic                // the same, and readable by all, because the agent may have another user than the writer
	Unsynced                    // replaced atomically; a power cut may tear it
	InPlace                     // overwritten without a sync, which needs no free space; the rest of a longer record may follow
)

// Damage is what Read does about a file that it cannot read or decode. It always returns an error too.
type Damage int

const (
	Refuse      Damage = iota + 1 // the file stays, and whatever needs it fails
	AssumeWorst                   // the reader gets the content that trusts the server least; see Pessimist
	Discard                       // the file counts as absent, and is deleted if it cannot be decoded
	Ignore                        // the file counts as absent, and stays, because another process may be replacing it
)

// Failure is what follows a failed write. Write always returns the error too.
type Failure int

const (
	FailsOperation Failure = iota + 1 // the operation that needed the write fails
	Repeated                          // the operation goes on, and the open directory repeats the write until it succeeds
	OwnerRepeats                      // the owner writes again, because it has to know what is on the disk
)

// Event is something that makes a file's content obsolete.
type Event string

const (
	Reset   Event = "reset"          // zeroagent reset
	Clone   Event = "clone"          // a clone has replaced the data, and can no longer be undone
	Rewind  Event = "rewind"         // the same for a rewind
	Rebuilt Event = "repair rebuilt" // an operator says that the data was rebuilt by hand
	Reboot  Event = "reboot"         // the file's field "boot" is not the host's boot id; see File.ReadInBoot
)

var table []*Row

func declare(r Row) *Row {
	table = append(table, &r)
	return &r
}

// Rows returns the table.
func Rows() []*Row { return slices.Clone(table) }

// ClearedBy returns the rows that an event clears, in the order in which it must clear them.
func ClearedBy(event Event) []*Row {
	return slices.DeleteFunc(Rows(), func(r *Row) bool { return !slices.Contains(r.ClearedBy, event) })
}

// Undeclared returns the names in dir that have no row. The temporary file of an interrupted write belongs to its row.
func Undeclared(dir string) (names []string, _ error) {
	entries, err := os.ReadDir(dir)
	for _, entry := range entries {
		if !slices.ContainsFunc(table, func(r *Row) bool { return r.covers(entry.Name()) }) {
			names = append(names, entry.Name())
		}
	}
	return names, err
}

func (r *Row) covers(name string) bool {
	return slices.ContainsFunc([]string{r.Name, r.Name + unsyncedSuffix, "." + r.Name + ".*"}, func(pattern string) bool {
		matches, err := filepath.Match(pattern, name)
		return err == nil && matches
	})
}
