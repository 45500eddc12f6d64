package gtid

import (
	"iter"
	"math"
	"regexp"
	"strconv"
	"strings"
)

var (
	uuidSyntax = regexp.MustCompile(`^[[:xdigit:]]{8}(-[[:xdigit:]]{4}){3}-[[:xdigit:]]{12}$`)
	tagSyntax  = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_]{0,31}$`)
)

// Range is consecutive MySQL transactions, from First to Last, both included. An untagged transaction has the empty Tag.
type Range struct {
	UUID, Tag   string
	First, Last uint64
}

// MySQLOf returns the MySQL set of the ranges, which may overlap. A malformed range makes the set unknown.
func MySQLOf(ranges ...Range) Set {
	streams := make([]stream, len(ranges))
	for i, r := range ranges {
		if !uuidSyntax.MatchString(r.UUID) || r.Tag != "" && !tagSyntax.MatchString(r.Tag) || r.First == 0 || r.First > r.Last || r.Last > math.MaxInt64 {
			return Unknown(syntaxErrorf("UUID %q, tag %q and numbers %d to %d name no transactions", brief(r.UUID), brief(r.Tag), r.First, r.Last))
		}
		streams[i] = stream{uuid: strings.ToLower(r.UUID), tag: strings.ToLower(r.Tag), numbers: intervals{{r.First, r.Last}}}
	}
	return collect(mysqlSet, streams)
}

// Transaction returns the set of one MySQL transaction. Malformed arguments make the set unknown.
func Transaction(uuid, tag string, number uint64) Set {
	return MySQLOf(Range{uuid, tag, number, number})
}

// Ranges yields a MySQL set's ranges, ordered by UUID, tag and number. Any other set yields none.
func (s Set) Ranges() iter.Seq[Range] {
	return func(yield func(Range) bool) {
		if !s.IsMySQL() {
			return
		}
		for _, st := range s.streams {
			for _, i := range st.numbers {
				if !yield(Range{st.uuid, st.tag, i.first, i.last}) {
					return
				}
			}
		}
	}
}

// IsMySQL reports whether the set has MySQL's GTIDs. An empty or unknown set has no flavour.
func (s Set) IsMySQL() bool { return s.kind == mysqlSet }

// parseMySQL accepts entries and intervals in any order, also repeated or overlapping ones.
func parseMySQL(text string) (Set, error) {
	var streams []stream
	for entry := range strings.SplitSeq(text, ",") {
		entry = strings.TrimSpace(entry)
		more, ok := parseMySQLEntry(entry)
		if !ok {
			return Set{}, syntaxErrorf("%q is not a UUID with intervals", brief(entry))
		}
		streams = append(streams, more...)
	}
	return collect(mysqlSet, streams), nil
}

// parseMySQLEntry reads a UUID and its intervals. A tag applies to the intervals after it, and needs at least one.
func parseMySQLEntry(entry string) (streams []stream, ok bool) {
	uuid, fields, _ := strings.Cut(entry, ":")
	if !uuidSyntax.MatchString(uuid) {
		return nil, false
	}
	st := stream{uuid: strings.ToLower(uuid)}
	for field := range strings.SplitSeq(fields, ":") {
		if i, ok := parseInterval(field); ok {
			st.numbers = append(st.numbers, i)
			continue
		}
		if !tagSyntax.MatchString(field) || st.tag != "" && len(st.numbers) == 0 {
			return nil, false
		}
		if len(st.numbers) > 0 {
			streams = append(streams, st)
		}
		st = stream{uuid: st.uuid, tag: strings.ToLower(field)}
	}
	return append(streams, st), len(st.numbers) > 0
}

// parseInterval reads N or N-M. MySQL's numbers are positive and have 63 bits.
func parseInterval(text string) (interval, bool) {
	from, to, isRange := strings.Cut(text, "-")
	if !isRange {
		to = from
	}
	first, err1 := strconv.ParseUint(from, 10, 63)
	last, err2 := strconv.ParseUint(to, 10, 63)
	return interval{first, last}, err1 == nil && err2 == nil && 0 < first && first <= last
}

func formatMySQL(streams []stream) string {
	var b strings.Builder
	for n, st := range streams {
		if n == 0 {
			b.WriteString(st.uuid)
		} else if st.uuid != streams[n-1].uuid {
			b.WriteString("," + st.uuid)
		}
		if st.tag != "" {
			b.WriteString(":" + st.tag)
		}
		for _, i := range st.numbers {
			b.WriteString(":" + strconv.FormatUint(i.first, 10))
			if i.last > i.first {
				b.WriteString("-" + strconv.FormatUint(i.last, 10))
			}
		}
	}
	return b.String()
}
