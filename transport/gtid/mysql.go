package gtid

import (
	"regexp"
	"strconv"
	"strings"
)

var (
	uuidSyntax = regexp.MustCompile(`^[[:xdigit:]]{8}(-[[:xdigit:]]{4}){3}-[[:xdigit:]]{12}$`)
	tagSyntax  = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_]{0,31}$`)
)

// parseMySQL accepts entries and intervals in any order, also repeated or overlapping ones.
func parseMySQL(text string) (Set, error) {
	var streams []stream
	for entry := range strings.SplitSeq(text, ",") {
		entry = strings.TrimSpace(entry)
		more, ok := parseMySQLEntry(entry)
		if !ok {
			return Set{}, syntaxErrorf("%q is not a UUID with intervals", clip(entry))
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
