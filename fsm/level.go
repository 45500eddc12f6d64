package fsm

import (
	"fmt"
	"reflect"
	"slices"

	"github.com/zerokeeper/zero/fsm/codec"
)

// BaseLevel is the feature level of the first release. Every keeper knows its commands and fields.
const BaseLevel = 2

// ChecksLevel is the feature level of the commands and fields that check and protect a group's data.
const ChecksLevel = 16

// editionLevels has the feature level of each edition of the configuration. Each has its own, because a keeper
// cannot parse a document of a later edition.
var editionLevels = []uint32{0: BaseLevel, 1: 19, 2: 20, 3: 21, 4: 25}

// featureLevel is the highest level in the tables of commands and editions, and in the tags of fields.
var featureLevel uint32 = BaseLevel

func init() {
	featureLevel = max(featureLevel, codec.TopLevel(Header{}), slices.Max(editionLevels))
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
	if p, ok := c.(*PublishConfig); ok && len(p.Groups) > 0 {
		if edition := p.Groups[0].Settings.Edition; edition > 0 && edition < len(editionLevels) {
			level, what = max(level, editionLevels[edition]), fmt.Sprint("edition ", edition)
		}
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
