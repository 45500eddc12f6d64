package gtid

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
)

// ErrMixed is the cause of a set that was computed from two flavours, or from a MariaDB position and a MariaDB state.
var ErrMixed = errors.New("GTIDs of different kinds")

// Set is a set of transactions. No method changes it, so goroutines may share it. The zero value is the empty set.
type Set struct {
	kind    kind     // none if there are no streams
	streams []stream // ordered by name
	err     error    // why the set is unknown
}

// kind says what names a stream.
type kind uint8

const (
	none kind = iota
	position
	state
	mysqlSet
)

func (k kind) String() string {
	return [...]string{"an empty set", "a MariaDB position", "a MariaDB state", "a MySQL set"}[k]
}

// stream is a series of transactions with rising numbers.
type stream struct {
	domain, server uint32 // MariaDB; in a position, server wrote the last transaction
	uuid, tag      string // MySQL, in lower case
	numbers        intervals
}

// compare orders two streams by name. A position's server is no part of the name.
func (k kind) compare(a, b stream) int {
	switch k {
	case position:
		return cmp.Compare(a.domain, b.domain)
	case state:
		return cmp.Or(cmp.Compare(a.domain, b.domain), cmp.Compare(a.server, b.server))
	default:
		return cmp.Or(strings.Compare(a.uuid, b.uuid), strings.Compare(a.tag, b.tag))
	}
}

// collect unites streams of the same name, and reorders its argument. The first stream with the highest number names the writer.
func collect(k kind, streams []stream) Set {
	if len(streams) == 0 {
		return Set{}
	}
	slices.SortStableFunc(streams, k.compare)
	var all []stream
	for len(streams) > 0 {
		latest, n := streams[0], 0
		var numbers intervals
		for ; n < len(streams) && k.compare(streams[n], latest) == 0; n++ {
			if streams[n].numbers.last() > latest.numbers.last() {
				latest = streams[n]
			}
			numbers = append(numbers, streams[n].numbers...)
		}
		latest.numbers = numbers.merge()
		all, streams = append(all, latest), streams[n:]
	}
	return Set{kind: k, streams: all}
}

// Unknown returns a set about which nothing is known. A nil cause gets a general one.
func Unknown(cause error) Set {
	if cause == nil {
		cause = errors.New("no GTID position")
	}
	return Set{err: cause}
}

// Err returns why the set is unknown, or nil.
func (s Set) Err() error { return s.err }

// Empty reports whether the set is known and has no entry.
func (s Set) Empty() bool { return s.err == nil && len(s.streams) == 0 }

// shared returns the kind of a result that is computed from s and o.
func (s Set) shared(o Set) (kind, error) {
	if err := cmp.Or(s.err, o.err); err != nil {
		return none, err
	}
	if s.kind != none && o.kind != none && s.kind != o.kind {
		return none, fmt.Errorf("%w: %s and %s", ErrMixed, s.kind, o.kind)
	}
	return cmp.Or(s.kind, o.kind), nil
}

// Covers reports whether s has every transaction of o. It is false if either is unknown, or if their kinds differ.
// A MariaDB position compares by number alone, because under gtid_strict_mode a domain's numbers rise across all servers.
func (s Set) Covers(o Set) bool { return o.Minus(s).Empty() }

// Equal reports whether both sets are known and have the same entries. In a position, the last writers must be equal too.
func (s Set) Equal(o Set) bool {
	k, err := s.shared(o)
	return err == nil && slices.EqualFunc(s.streams, o.streams, func(a, b stream) bool {
		return k.compare(a, b) == 0 && a.server == b.server && slices.Equal(a.numbers, b.numbers)
	})
}

// Union returns the transactions of both sets. Where two positions end at the same number, s names the writer.
func (s Set) Union(o Set) Set {
	k, err := s.shared(o)
	if err != nil {
		return Unknown(err)
	}
	return collect(k, slices.Concat(s.streams, o.streams))
}

// Minus returns the transactions of s that o lacks. MariaDB's text of the result names only the last one of each stream.
func (s Set) Minus(o Set) Set {
	k, err := s.shared(o)
	if err != nil {
		return Unknown(err)
	}
	var left []stream
	for _, st := range s.streams {
		if i, found := slices.BinarySearchFunc(o.streams, st, k.compare); found {
			st.numbers = st.numbers.minus(o.streams[i].numbers)
		}
		if len(st.numbers) > 0 {
			left = append(left, st)
		}
	}
	return s.with(left)
}

// Intersect returns the transactions that both sets have. In a MariaDB position, s names the writer.
func (s Set) Intersect(o Set) Set { return s.Minus(s.Minus(o)) }

// Count returns the number of transactions, at most math.MaxUint64. An unknown set has 0.
// A MariaDB stream counts all numbers up to its last, so a state counts a domain once for each server.
func (s Set) Count() uint64 {
	var sum uint64
	for _, st := range s.streams {
		for _, i := range st.numbers {
			sum += min(i.last-i.first+1, math.MaxUint64-sum)
		}
	}
	return sum
}

// From returns the streams whose last transaction a server wrote. The server is MariaDB's server_id or MySQL's server_uuid.
func (s Set) From(server string) Set {
	return s.drop(func(st stream) bool { return !s.wrote(server, st) })
}

// Without returns the streams that [Set.From] leaves out.
func (s Set) Without(server string) Set {
	return s.drop(func(st stream) bool { return s.wrote(server, st) })
}

func (s Set) wrote(server string, st stream) bool {
	if s.kind == mysqlSet {
		return strings.EqualFold(server, st.uuid)
	}
	return server == strconv.FormatUint(uint64(st.server), 10)
}

func (s Set) drop(unwanted func(stream) bool) Set {
	return s.with(slices.DeleteFunc(slices.Clone(s.streams), unwanted))
}

// with returns a set like s that has the given ordered streams.
func (s Set) with(streams []stream) Set {
	if len(streams) == 0 {
		return Set{err: s.err}
	}
	return Set{kind: s.kind, streams: streams}
}
