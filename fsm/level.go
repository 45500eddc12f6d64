package fsm

import (
	"fmt"
	"reflect"

	"github.com/zerokeeper/zero/fsm/codec"
)

// BaseLevel is the feature level of the first release. Every keeper knows its commands and fields.
const BaseLevel = 2

// ChecksLevel is the feature level of the commands and fields that check and protect a group's data.
const ChecksLevel = 16

// featureLevel is the highest level in the table of commands, and in the tags of fields.
var featureLevel uint32 = BaseLevel

func init() {
	featureLevel = max(featureLevel, codec.TopLevel(Header{}))
	for _, table := range tables {
		featureLevel = max(featureLevel, codec.TopLevel(table.row()))
	}
}

// FeatureLevel is the highest level of commands and fields that this program knows.
func FeatureLevel() uint32 { return featureLevel }

// Needs returns the feature level that every keeper must know before the command enters the log.
// what names the command or field that requires the level.
func Needs(h Header, c Command) (level uint32, what string) {
	level = commands[c.commandType()].level
	what = reflect.TypeOf(c).Elem().Name()
	if h.Cause != (Cause{}) && level < EventLevel { // the header's only field with a level; reflection would slow every write
		level, what = EventLevel, "Header.Cause"
	}
	if l, field := codec.Level(c); l > level {
		level, what = l, reflect.TypeOf(c).Elem().Name()+"."+field
	}
	return level, what
}

// FeatureLevel returns the highest level allowed in the log. The level never falls, and every
// member must know it.
func (s *State) FeatureLevel() uint32 {
	m := s.meta()
	return m.featureLevel()
}

func (m *meta) featureLevel() uint32 { return max(m.Feature, BaseLevel) }

// RaiseFeatureLevel lets commands and fields up to Level into the log from here on.
type RaiseFeatureLevel struct {
	Level uint32
}

func (*RaiseFeatureLevel) commandType() Type { return typeRaiseFeatureLevel }

func (c *RaiseFeatureLevel) apply(t *txn) ([]byte, *Refusal) {
	m := t.meta()
	if c.Level <= m.featureLevel() {
		return nil, nil
	}
	for _, member := range all[Member](t.Txn, tableMembers, nil) {
		if member.FeatureLevel < c.Level {
			return nil, refuse(CodeUpgradeFirst, "keeper %s knows feature level %d, not %d", member.Name, member.FeatureLevel, c.Level)
		}
	}
	m.Feature = c.Level
	t.err = m.known()
	t.put(tableMeta, &m)
	return nil, nil
}

// known fails if the state's feature level exceeds this program's.
func (m *meta) known() error {
	if m.Feature <= featureLevel {
		return nil
	}
	return fmt.Errorf("%w: the keepers use feature level %d, this program knows %d", ErrUnknownCommand, m.Feature, featureLevel)
}
