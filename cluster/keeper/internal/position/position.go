package position

import (
	"fmt"

	"github.com/zerokeeper/zero/transport/gtid"
)

// State reads a binary log's state. Blank text is the empty set.
func State(text string) gtid.Set {
	set, _ := gtid.ParseState(text) // the set carries the error
	if _, err := set.IDs(); err != nil {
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

// Check fails for the first text that is neither blank nor a position.
func Check(texts ...string) error {
	for _, text := range texts {
		if err := Read(text).Err(); err != nil {
			return err
		}
	}
	return nil
}

// OfPrimary returns a primary's position from its binary log's position and its applied position. The binary log decides for
// each domain that it contains.
func OfPrimary(logged, applied string) gtid.Set {
	log := Read(logged)
	return log.Union(Read(applied).Drop(func(id gtid.ID) bool { return log.Last(id.Domain) != gtid.ID{} }))
}
