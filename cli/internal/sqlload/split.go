package sqlload

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"

	"github.com/zerokeeper/zero/transport/sqlquote"
)

// maxStatement is the highest max_allowed_packet.
const maxStatement = 1 << 30

var (
	delimiterLine = regexp.MustCompile(`^(?i:delimiter)[ \t]+(\S+)[^\n]*`)
	sandboxLine   = regexp.MustCompile(`^/\*M?!999999\\-[^\n*]*\*/`)                            // a command for MariaDB's client
	programLine   = regexp.MustCompile(`^(\S*/)?(mysqldump|mariadb-dump)(\.exe)?: |^Warning: `) // from the standard error
)

// unpack returns the text of a plain or gzip file.
func unpack(in io.Reader) (io.Reader, error) {
	buffered := bufio.NewReader(in)
	magic, err := buffered.Peek(256)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	begins := func(marks ...string) bool {
		return slices.ContainsFunc(marks, func(mark string) bool { return bytes.HasPrefix(magic, []byte(mark)) })
	}
	switch {
	case begins("\x1f\x8b\x08"):
		return gzip.NewReader(buffered)
	case begins("BZh", "\xfd7z", "\x28\xb5\x2f", "PK\x03"):
		return nil, errors.New("the file is compressed, but not with gzip: unpack it into the standard input")
	case begins("\xff\xfe", "\xfe\xff"):
		return nil, errors.New("the file is UTF-16, as PowerShell's > writes it, which can damage its values: dump again with --result-file")
	case programLine.Match(magic):
		return nil, errors.New("the file begins with a message of the dump program, and may have others: dump again without 2>&1, or delete those lines")
	}
	return buffered, nil
}

type pieceKind int

const (
	blank pieceKind = iota
	comment
	delimiterCommand
	statement
	unterminated // the rest of the file
)

// piece is a statement without its delimiter, or a comment between statements.
type piece struct {
	kind pieceKind
	text string
	line int
}

// splitter divides a file as the command-line client does.
type splitter struct {
	in        io.Reader
	chunk     int // the least that one read asks for
	mode      sqlquote.Mode
	delimiter []byte
	buffer    bytes.Buffer
	ended     error
	line      int
	bytes     int64
}

func newSplitter(in io.Reader) *splitter {
	return &splitter{in: in, chunk: 1 << 20, delimiter: []byte(";"), line: 1}
}

// next returns io.EOF after the last piece. The piece has its line also with an error.
func (s *splitter) next() (piece, error) {
	for {
		rest := s.buffer.Bytes()
		if len(rest) == 0 && s.ended != nil {
			return piece{line: s.line}, s.ended
		}
		kind, text, size := s.first(rest)
		if size == len(rest) && !errors.Is(s.ended, io.EOF) { // the piece may go on
			if err := s.fill(); err != nil {
				return piece{line: s.line}, err
			}
			continue
		}
		p := piece{kind, string(text), s.line}
		s.line += bytes.Count(s.buffer.Next(size), []byte("\n"))
		s.bytes += int64(size)
		if kind == delimiterCommand {
			s.delimiter = []byte(p.text)
		} else if kind != blank {
			return p, nil
		}
	}
}

// fill doubles the buffer, so that a long statement is searched only a few times.
func (s *splitter) fill() error {
	if s.ended != nil {
		return s.ended
	}
	if s.buffer.Len() >= maxStatement {
		return fmt.Errorf("the statement has no end within %d MiB: look for an unclosed quote", maxStatement>>20)
	}
	_, s.ended = io.CopyN(&s.buffer, s.in, int64(max(s.chunk, s.buffer.Len())))
	return nil
}

// first finds the piece with which rest begins. size includes a delimiter.
func (s *splitter) first(rest []byte) (kind pieceKind, text []byte, size int) {
	if n := len(rest) - len(bytes.TrimLeft(rest, " \t\r\n\ufeff")); n > 0 || len(rest) == 0 {
		return blank, nil, n
	}
	if match := sandboxLine.Find(rest); match != nil {
		return blank, nil, len(match)
	}
	if match := delimiterLine.FindSubmatch(rest); match != nil {
		return delimiterCommand, match[1], len(match[0])
	}
	executable := false
	for i := 0; i < len(rest); {
		n := 1
		switch c := rest[i]; {
		case c == s.delimiter[0] && bytes.HasPrefix(rest[i:], s.delimiter):
			return statement, rest[:i], i + len(s.delimiter)
		case isQuote(c):
			n = quotedSize(rest[i:], s.mode)
		case c == '#' || c == '-' || c == '/' || c == '*':
			length, broken := sqlquote.Comment(rest[i:], &executable)
			if i == 0 && length > 0 && !executable && !broken {
				return comment, rest[:length], length
			}
			n = max(length, 1)
		}
		i += n
	}
	return unterminated, rest, len(rest)
}

func isQuote(c byte) bool { return c == '\'' || c == '"' || c == '`' }

// quotedSize gives an unclosed quote all of the text.
func quotedSize[T string | []byte](text T, mode sqlquote.Mode) int {
	if size, _ := sqlquote.Quoted(text, mode); size > 0 {
		return size
	}
	return len(text)
}
