package compare

import (
	"context"
	"regexp"
	"slices"
	"strings"
)

// maxDescriptions bounds the memory of descriptions.
const maxDescriptions = 1000

var autoIncrement = regexp.MustCompile(`(?m)^(\) ENGINE=InnoDB) AUTO_INCREMENT=\d+`)

// descriptions has the primary's tables by their createText. Where there are many tables, most share a few definitions.
type descriptions map[string]table

// createText returns SHOW CREATE TABLE without the table's name and counter. It returns "" where that text may hide something
// which describe reads: outside InnoDB, whose indexes cannot be disabled, and where a ? may stand for other characters.
func createText(created string) string {
	head, text, _ := strings.Cut(created, "\n")
	if !strings.HasPrefix(head, "CREATE TABLE ") || !strings.Contains(text, "\n) ENGINE=InnoDB ") || strings.Contains(text, "?") {
		return ""
	}
	return autoIncrement.ReplaceAllString(text, "$1")
}

// describeAlike describes a table that all servers print alike, at the cost of one statement on each replica. Otherwise it
// returns nil, and each server must describe its table.
func (c *slice) describeAlike(ctx context.Context, o object) (*table, error) {
	primary, name := c.servers[0], o.identifier()
	if slices.ContainsFunc(c.servers, func(s *server) bool { return s.version != primary.version }) {
		return nil, nil
	}
	texts, err := onAll(c.servers, func(s *server) (string, error) {
		row, err := s.row(ctx, "SHOW CREATE TABLE "+name)
		if isOneOf(err, []uint16{noSuchTable, noSuchDatabase}) {
			return "", nil
		} else if err != nil {
			return "", err
		}
		return createText(row[1]), nil
	})
	if err != nil || texts[0] == "" || !allEqual(texts) {
		return nil, err
	}
	if known, ok := c.names.described[texts[0]]; ok {
		known.name = name
		return &known, nil
	}
	t, err := primary.describe(ctx, o)
	if err != nil || !t.exists() {
		return nil, err
	}
	again, err := primary.row(ctx, "SHOW CREATE TABLE "+name)
	if err != nil || createText(again[1]) != texts[0] { // DDL came between the statements
		return nil, err
	}
	if len(c.names.described) == maxDescriptions {
		clear(c.names.described)
	}
	c.names.described[texts[0]] = *t
	return t, nil
}
