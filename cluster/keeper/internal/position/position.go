package position

import (
	"fmt"

	"github.com/zerokeeper/zero/transport/gtid"
)

// State reads a binary log's state. Blank text is the empty set.
func State(text string) gtid.Set {
	set, err := gtid.ParseState(text)
	if err != nil {
		return gtid.Unknown(fmt.Errorf("%q is not a GTID position", text))
	}
	return set
}

// Read reads a position. Blank text is the empty set.
func Read(text string) gtid.Set { return State(text).Position() }

// Required is Read for a position that must be there. Blank text gives an unknown set.
func Required(text string) gtid.Set {
	if set := Read(text); !set.Empty() {
		return set
	}
	return gtid.Unknown(nil)
}

// Beside is Read for a position that must have the flavour of the set other.
func Beside(other gtid.Set, text string) gtid.Set {
	set := Read(text)
	if set.IsMySQL() && other.IsMariaDB() || set.IsMariaDB() && other.IsMySQL() {
		return gtid.Unknown(fmt.Errorf("%q is not a GTID position of this host group's flavor", text))
	}
	return set
}

// Join returns the position of a server that had a and has fetched b.
func Join(a, b string) string {
	if Read(b).Covers(Read(a)) {
		return b
	}
	return Read(a).Union(Read(b)).String()
}

// Check fails for the first text that is neither blank nor a position.
func Check(texts ...string) error {
	for _, text := range texts {
		if err := Read(text).Err(); err != nil {
			return err
		}
	}
	return nil
}

// OfPrimary returns a primary's position from its binary log's position and its applied position. MariaDB's binary log
// decides for each domain that it contains.
func OfPrimary(logged, applied string) gtid.Set {
	log, data := Read(logged), Read(applied)
	if data.IsMySQL() {
		return log.Union(data)
	}
	return log.Union(data.Drop(func(id gtid.ID) bool { return log.Last(id.Domain) != gtid.ID{} }))
}
