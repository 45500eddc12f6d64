package core

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/transport/clip"
	"github.com/zerokeeper/zero/transport/gtid"
)

// The types of this file lay a MariaDB gtid.Set out as maps, for code that works with domains and origins.
// Package gtid parses, compares and combines them.

// MaxGTIDs bounds the entries of a position or state that is parsed.
const MaxGTIDs = 1 << 16

// ErrBadGTID is returned for text that is not a MariaDB GTID list.
var ErrBadGTID = errors.New("not a MariaDB GTID list")

// GTID is one MariaDB global transaction id, domain-server-sequence. It converts to and from [gtid.ID].
type GTID struct {
	Domain uint32
	Server uint32
	Seq    uint64
}

// String gives the server's own form, 0-1-42.
func (g GTID) String() string { return gtid.ID(g).String() }

// ParseGTID parses one domain-server-sequence.
func ParseGTID(s string) (GTID, error) {
	id, err := gtid.ParseID(s)
	return GTID(id), badGTID(err)
}

// GTIDPos is a position, as in gtid_slave_pos: the last transaction of each domain.
type GTIDPos map[uint32]GTID

// ParseGTIDPos parses a position. Two entries of one domain are refused.
func ParseGTIDPos(s string) (GTIDPos, error) {
	set, err := gtid.Parse(s)
	if err != nil {
		return GTIDPos{}, badGTID(err)
	}
	return PosOf(set)
}

// PosOf returns the last transaction of each domain of a set. It fails with ErrBadGTID for an unknown set or one of MySQL.
func PosOf(set gtid.Set) (GTIDPos, error) {
	ids, err := set.Position().IDs()
	pos := GTIDPos{}
	for _, id := range ids {
		pos[id.Domain] = GTID(id)
	}
	return pos, badGTID(err)
}

// Set returns the position as a set.
func (p GTIDPos) Set() gtid.Set {
	ids := make([]gtid.ID, 0, len(p))
	for _, g := range p {
		ids = append(ids, gtid.ID(g))
	}
	return gtid.PositionOf(ids...)
}

// Covers reports whether a server at p has everything up to o. Under gtid_strict_mode a domain's sequence numbers only
// rise, across all origins.
func (p GTIDPos) Covers(o GTIDPos) bool { return p.Set().Covers(o.Set()) }

// Merge returns the later GTID of each domain.
func (p GTIDPos) Merge(o GTIDPos) GTIDPos { return Unite(p, o.Set()) }

// Unite returns the union with a known MariaDB position.
func Unite(p GTIDPos, position gtid.Set) GTIDPos {
	merged, _ := PosOf(p.Set().Union(position)) // two such positions always unite
	return merged
}

// String gives the server's own form, ordered by domain.
func (p GTIDPos) String() string { return p.Set().String() }

// Origin is where transactions come from: each origin's sequence numbers rise.
type Origin struct {
	Domain, Server uint32
}

// GTIDState is a state, as in gtid_binlog_state: the last sequence number of
// every origin. A position hides an errant transaction, a state does not.
type GTIDState map[Origin]uint64

// ParseGTIDState parses a state. Two entries of one origin are refused.
func ParseGTIDState(s string) (GTIDState, error) {
	set, err := gtid.ParseState(s)
	if err != nil {
		return GTIDState{}, badGTID(err)
	}
	return StateOf(set)
}

// StateOf returns the last sequence number of each origin of a set. It fails with ErrBadGTID for an unknown set or one of MySQL.
func StateOf(set gtid.Set) (GTIDState, error) {
	ids, err := set.IDs()
	state := GTIDState{}
	for _, id := range ids {
		state[Origin{id.Domain, id.Server}] = id.Seq
	}
	return state, badGTID(err)
}

// Set returns the state as a set.
func (s GTIDState) Set() gtid.Set {
	ids := make([]gtid.ID, 0, len(s))
	for o, seq := range s {
		ids = append(ids, gtid.ID{Domain: o.Domain, Server: o.Server, Seq: seq})
	}
	return gtid.StateOf(ids...)
}

// Contains reports whether everything of o is in s.
func (s GTIDState) Contains(o GTIDState) bool { return s.Set().Covers(o.Set()) }

// Merge returns the union of both states.
func (s GTIDState) Merge(o GTIDState) GTIDState {
	merged, _ := StateOf(s.Set().Union(o.Set())) // two MariaDB states always unite
	return merged
}

// String gives the server's own form, ordered by domain and server.
func (s GTIDState) String() string { return s.Set().String() }

// Errant lists, for each origin, the last transaction that candidate has and source lacks. Read the candidate's state
// first. Otherwise a transaction that arrives between the readings counts as errant.
func Errant(candidate, source GTIDState) []GTID { return Entries(candidate.Set().Minus(source.Set())) }

// Entries lists a set that was computed from GTIDStates alone.
func Entries(state gtid.Set) (list []GTID) {
	ids, _ := state.IDs() // such a set is known, and MariaDB's
	for _, id := range ids {
		list = append(list, GTID(id))
	}
	return list
}

func badGTID(cause error) error {
	if cause == nil {
		return nil
	}
	return fmt.Errorf("%w: %w", ErrBadGTID, cause)
}

// JoinGTIDs keeps the list's order, which SET GLOBAL gtid_binlog_state depends on.
func JoinGTIDs(list []GTID) string {
	texts := make([]string, len(list))
	for i, g := range list {
		texts[i] = g.String()
	}
	return strings.Join(texts, ",")
}

// Clip keeps foreign text in a message short.
func Clip(s string) string { return clip.Marked(s, 64+len("…")) }

// Forgotten lists the transactions missing from a candidate's state although later transactions of the domain are
// present. Such a candidate is a clone without history, and its replicas would seem errant.
func Forgotten(candidate, source GTIDState) []GTID {
	position := candidate.Set().Position()
	return slices.DeleteFunc(Errant(source, candidate), func(g GTID) bool { return g.Seq >= position.Last(g.Domain).Seq })
}
