package literal

import (
	"encoding/csv"
	"errors"
	"net/netip"
	"strings"
)

var errList = errors.New("want a list such as a, b; a quotation mark is misplaced")

// List reads entries that commas or line ends separate, optionally inside [ ]. An entry with a comma needs double
// quotes. Only "" and [] are empty lists. Empty entries stay for the caller to refuse, because "$A,$B" with unset
// variables must not become "no restriction".
func List(text string) ([]string, error) {
	inner, bracketed := insideBrackets(strings.TrimSpace(text))
	switch {
	case inner == "" && (bracketed || text == ""):
		return []string{}, nil
	case inner == "":
		return []string{""}, nil
	}
	r := csv.NewReader(strings.NewReader(inner))
	r.TrimLeadingSpace, r.FieldsPerRecord = true, -1
	lines, err := r.ReadAll()
	if err != nil {
		return nil, errList
	}
	var entries []string
	for i, line := range lines {
		if last := len(line) - 1; i < len(lines)-1 && line[last] == "" {
			line = line[:last] // a comma and a line end are one separator
		}
		for _, entry := range line {
			entry = strings.TrimSpace(entry)
			if bracketed && len(entry) > 1 && entry[0] == '\'' && entry[len(entry)-1] == '\'' {
				entry = entry[1 : len(entry)-1]
			}
			entries = append(entries, entry)
		}
	}
	return entries, nil
}

// insideBrackets removes a pair of brackets that encloses the whole text. The brackets of an IPv6 address stay.
func insideBrackets(text string) (string, bool) {
	if !strings.HasPrefix(text, "[") {
		return text, false
	}
	depth := 0
	end := strings.IndexFunc(text, func(r rune) bool {
		switch r {
		case '[':
			depth++
		case ']':
			depth--
		}
		return depth == 0
	})
	if end != len(text)-1 {
		return text, false
	}
	inner := text[1:end]
	if ip, err := netip.ParseAddr(inner); err == nil && ip.Is6() {
		return text, false
	}
	return strings.TrimSpace(inner), true
}
