package gtid

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// ID is one MariaDB transaction, domain-server-sequence.
type ID struct {
	Domain uint32
	Server uint32
	Seq    uint64
}

// ParseID reads one domain-server-sequence.
func ParseID(text string) (ID, error) {
	d, rest, _ := strings.Cut(text, "-")
	s, n, _ := strings.Cut(rest, "-")
	domain, err1 := strconv.ParseUint(d, 10, 32)
	server, err2 := strconv.ParseUint(s, 10, 32)
	seq, err3 := strconv.ParseUint(n, 10, 64)
	if err1 != nil || err2 != nil || err3 != nil {
		return ID{}, syntaxErrorf("%q is not domain-server-sequence", brief(text))
	}
	return ID{uint32(domain), uint32(server), seq}, nil
}

// String gives the server's own form, 0-1-42.
func (id ID) String() string {
	return strconv.FormatUint(uint64(id.Domain), 10) + "-" + strconv.FormatUint(uint64(id.Server), 10) + "-" + strconv.FormatUint(id.Seq, 10)
}

// stream returns all numbers up to id.
func (id ID) stream() stream {
	st := stream{domain: id.Domain, server: id.Server}
	if id.Seq > 0 {
		st.numbers = intervals{{1, id.Seq}}
	}
	return st
}

// id returns a MariaDB stream's last transaction.
func (st stream) id() ID { return ID{st.domain, st.server, st.numbers.last()} }

// IsMariaDB reports whether the set is a MariaDB position or state. An empty or unknown set has no flavour.
func (s Set) IsMariaDB() bool { return s.kind == position || s.kind == state }

// PositionOf returns the MariaDB position that has the highest of the transactions in each domain.
func PositionOf(ids ...ID) Set { return upTo(position, ids) }

// StateOf returns the MariaDB state that has the highest of the transactions for each domain and server.
func StateOf(ids ...ID) Set { return upTo(state, ids) }

func upTo(k kind, ids []ID) Set {
	streams := make([]stream, len(ids))
	for i, id := range ids {
		streams[i] = id.stream()
	}
	return collect(k, streams)
}

// Position reduces a MariaDB state to the last transaction of each domain. Any other set stays as it is.
func (s Set) Position() Set { return s.convert(state, position) }

// State takes the entries of a MariaDB position as a state. Any other set stays as it is.
func (s Set) State() Set { return s.convert(position, state) }

func (s Set) convert(from, to kind) Set {
	if s.kind != from {
		return s
	}
	return collect(to, slices.Clone(s.streams))
}

// IDs returns the last transaction of each MariaDB stream, ordered by domain and server.
// It fails for an unknown set, and with ErrMixed for a MySQL set.
func (s Set) IDs() ([]ID, error) {
	if err := s.needMariaDB(); err != nil {
		return nil, err
	}
	var ids []ID
	for _, st := range s.streams {
		ids = append(ids, st.id())
	}
	return ids, nil
}

// Last returns the last transaction of a MariaDB domain, or the zero ID if the set has no such domain.
func (s Set) Last(domain uint32) ID {
	if s.kind == mysqlSet {
		return ID{}
	}
	streams := s.Position().streams
	i, found := slices.BinarySearchFunc(streams, stream{domain: domain}, position.compare)
	if !found {
		return ID{}
	}
	return streams[i].id()
}

// Drop returns s without the MariaDB streams whose last transaction is unwanted. The result for a MySQL set is unknown.
func (s Set) Drop(unwanted func(last ID) bool) Set {
	if err := s.needMariaDB(); err != nil {
		return Unknown(err)
	}
	return s.drop(func(st stream) bool { return unwanted(st.id()) })
}

func (s Set) needMariaDB() error {
	if s.kind == mysqlSet {
		return fmt.Errorf("%w: %s, where MariaDB's GTIDs are needed", ErrMixed, s.kind)
	}
	return s.err
}

func parseMariaDB(text string, k kind) (Set, error) {
	var streams []stream
	for entry := range strings.SplitSeq(text, ",") {
		id, err := ParseID(strings.TrimSpace(entry))
		if err != nil {
			return Set{}, err
		}
		streams = append(streams, id.stream())
	}
	slices.SortFunc(streams, k.compare)
	for i, st := range streams[1:] {
		switch {
		case k.compare(streams[i], st) != 0:
		case k == position:
			return Set{}, syntaxErrorf("domain %d comes twice", st.domain)
		default:
			return Set{}, syntaxErrorf("origin %d-%d comes twice", st.domain, st.server)
		}
	}
	return Set{kind: k, streams: streams}, nil
}

func formatMariaDB(streams []stream) string {
	entries := make([]string, len(streams))
	for i, st := range streams {
		entries[i] = st.id().String()
	}
	return strings.Join(entries, ",")
}
