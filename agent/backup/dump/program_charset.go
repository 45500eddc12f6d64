package dump

import (
	"context"
	"strings"
	"unicode/utf8"

	"github.com/zerokeeper/zero/transport/sqlscan"
)

// inOneCharset mends a stored program's text of SHOW CREATE. The body has the character set of the client that wrote it, but
// the server prints the names and the comment anew, in UTF-8.
func (d *dumper) inOneCharset(ctx context.Context, text string, row record) (string, error) {
	charset := row["character_set_client"]
	if charset == "" || strings.HasPrefix(charset, "utf8") {
		return text, nil
	}
	e := newEditor(text, modeOf(row))
	for _, part := range d.printedAnew(e) {
		if utf8.RuneCountInString(part.Text) == len(part.Text) {
			continue
		}
		converted, err := d.from.one(ctx, "SELECT CAST(CONVERT(_utf8mb4 "+hexLiteral([]byte(part.Text))+" USING "+charset+") AS BINARY) AS text")
		if err != nil {
			return "", err
		}
		e.replace(part.From, part.To(), converted["text"])
	}
	return e.String(), nil
}

// printedAnew returns the parts of a program's text that are in UTF-8.
func (d *dumper) printedAnew(e *editor) []sqlscan.Token {
	upTo := func(end sqlscan.Token) []sqlscan.Token { return []sqlscan.Token{{Text: e.text[:end.From]}} }
	switch kind := e.seek("EVENT", "TRIGGER", "FUNCTION", "PROCEDURE", "PACKAGE"); {
	case kind.Is("EVENT"):
		return upTo(e.seek("DO"))
	case kind.Is("TRIGGER") && d.out.mysql:
		return upTo(e.seek("EACH"))
	case kind.Is("TRIGGER", "PACKAGE"):
		return upTo(kind)
	}
	parts := upTo(e.seek("("))
	word := e.seek("COMMENT")
	comment := e.Next()
	if strings.HasSuffix(e.text[:word.From], "\n    ") && comment.Kind == sqlscan.String && utf8.ValidString(comment.Text) {
		parts = append(parts, comment)
	}
	return parts
}
