package fsm

import (
	"fmt"
	"strconv"
	"strings"
)

// MaxChanges bounds the changes of one UpdateSections.
const MaxChanges = 128

// UpdateSections changes several sections atomically. All comparisons precede the first write, and
// one failure refuses the command. No section may be named twice. All keys and data together must
// fit MaxSection.
//
// The answer has one version for each change (SectionVersions): the version that a put wrote, a
// delete removed, or a check found. A missing section gives 0.
type UpdateSections struct {
	Changes []SectionChange
}

// SectionChange is one change of an UpdateSections.
type SectionChange struct {
	Do      uint8 // DoPut, DoDelete or DoCheck
	ID      string
	Section string
	Data    []byte // of a put
	TTL     uint32 // of a put: seconds, see Section
	Compare uint8  // selects the value that must equal Want; otherwise CodeConflict
	Want    uint64 // 0: the section must not exist
}

// What a SectionChange does.
const (
	DoPut    uint8 = 1
	DoDelete uint8 = 2
	DoCheck  uint8 = 3 // only compares
)

// What a SectionChange compares.
const (
	CompareNothing uint8 = 0
	CompareVersion uint8 = 1
	CompareIndex   uint8 = 2 // of the log entry that wrote the section last
)

func (*UpdateSections) commandType() Type { return typeUpdateSections }

func (c *UpdateSections) rows(dst []uint64) []uint64 {
	for i := range c.Changes {
		dst = append(dst, rowHash(c.Changes[i].ID, c.Changes[i].Section))
	}
	return dst
}

func (c *UpdateSections) apply(t *txn) ([]byte, *Refusal) {
	if n := len(c.Changes); n == 0 || n > MaxChanges {
		return nil, refuse(CodeBadRequest, "%d changes of sections in one command: want 1 to %d", n, MaxChanges)
	}
	size := 0
	old := make([]*Section, len(c.Changes))
	named := make(map[SectionKey]bool, len(c.Changes))
	for i := range c.Changes {
		change := &c.Changes[i]
		if size += len(change.ID) + len(change.Section) + len(change.Data); size > MaxSection {
			return nil, refuse(CodeTooLarge, "the sections of one command have more than %d bytes together", MaxSection)
		}
		k := SectionKey{change.ID, change.Section}
		if named[k] {
			return nil, refuse(CodeBadRequest, "section %.64q of id %.64q is named twice in one command", change.Section, change.ID)
		}
		named[k] = true
		old[i] = t.sections.get(change.ID, change.Section)
		if refusal := change.examine(old[i]); refusal != nil {
			return nil, refusal
		}
	}
	var versions []byte
	for i := range c.Changes {
		version := c.Changes[i].write(t, old[i])
		versions = append(strconv.AppendUint(versions, version, 10), ' ')
	}
	return versions[:len(versions)-1], nil
}

// examine refuses an invalid change or a failed comparison.
func (c *SectionChange) examine(old *Section) *Refusal {
	if c.Do < DoPut || c.Do > DoCheck || c.Compare > CompareIndex || (c.Do == DoCheck && c.Compare == CompareNothing) {
		return refuse(CodeBadRequest, "section %.64q of id %.64q: there is no change %d with comparison %d", c.Section, c.ID, c.Do, c.Compare)
	}
	if c.Do != DoPut && (len(c.Data) != 0 || c.TTL != 0) {
		return refuse(CodeBadRequest, "section %.64q of id %.64q: only a put has data and a TTL", c.Section, c.ID)
	}
	is, what := old.version(), "version"
	if c.Compare == CompareIndex {
		is = 0
		what = "index"
		if old != nil {
			is = old.Index
		}
	}
	if c.Compare != CompareNothing && is != c.Want {
		return refuse(CodeConflict, "section %.64q of id %.64q is at %s %d, not %d", c.Section, c.ID, what, is, c.Want)
	}
	return nil
}

// write does the change and returns its version for the answer.
func (c *SectionChange) write(t *txn, old *Section) uint64 {
	switch {
	case c.Do == DoPut:
		s := t.nextSection(old)
		s.ID, s.Section, s.Data, s.TTL = c.ID, c.Section, c.Data, c.TTL
		t.putSection(old, s)
		return s.Version
	case c.Do == DoDelete && old != nil:
		t.dropSection(old)
	}
	return old.version()
}

// SectionVersions reads the data of an UpdateSections' answer.
func SectionVersions(data []byte) ([]uint64, error) {
	fields := strings.Split(string(data), " ")
	versions := make([]uint64, len(fields))
	for i, field := range fields {
		var err error
		if versions[i], err = strconv.ParseUint(field, 10, 64); err != nil {
			return nil, fmt.Errorf("versions of sections: %w", err)
		}
	}
	return versions, nil
}
