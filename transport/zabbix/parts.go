package zabbix

import (
	"bytes"
	"cmp"
	"compress/zlib"
	"errors"
	"fmt"
	"io"
	"net"
)

const (
	// maxBatch is the largest body that a Zabbix server takes from a proxy.
	maxBatch = 1 << 30
	// maxPartRecords ends a part of short records.
	maxPartRecords = 10_000
	// maxText is the most bytes of a string in the history of a large frame. They hold 64 KiB even if every byte is escaped.
	maxText = 400 << 10
	// longestEscape is the length of \u0000.
	longestEscape = 6
)

// ReceiveInParts is Receive for a proxy, which cannot split a batch that is larger than MaxSize. It reads such a frame as a stream, up to 1 GiB.
// take gets the history in parts, each with the members that precede the history. Each part renews the timeout.
// The returned frame holds the last part and all other members. Strings in its history are cut somewhere after 64 KiB.
// A frame can prove bad after take has got some of its parts.
func (l Limits) ReceiveInParts(c net.Conn, take func(*Message) error) (*Frame, error) {
	if err := c.SetReadDeadline(l.deadline()); err != nil {
		return nil, err
	}
	return readInParts(c, l, func(m *Message) error {
		if err := take(m); err != nil {
			return err
		}
		return c.SetReadDeadline(l.deadline())
	})
}

func readInParts(r io.Reader, l Limits, take func(*Message) error) (*Frame, error) {
	flags, length, size, err := readHeader(r)
	if err != nil {
		return nil, err
	}
	limit, packed := cmp.Or(l.MaxSize, DefaultMaxSize), flags&FlagZlib != 0
	switch {
	case max(length, size) > maxBatch:
		return nil, fmt.Errorf("%w: %d bytes, and Zabbix allows %d", ErrTooLarge, max(length, size), maxBatch)
	case size <= uint64(limit) && (!packed || length+size <= uint64(limit)): // both forms are in memory at once
		return readBody(r, l, flags, length, size)
	}
	f := &Frame{Flags: flags, share: share{budget: l.Budget}}
	s := &splitter{limit: limit, take: take, frame: f}
	if err := s.run(io.LimitReader(r, int64(length)), int(length), int(size)); err != nil {
		f.Release()
		return nil, err
	}
	return f, nil
}

// splitter collects a body in frame, and takes the records of "history data" out in parts. Parse judges the syntax.
type splitter struct {
	limit int
	take  func(*Message) error
	frame *Frame
	held  int // bytes of the compressed body in memory

	depth   int
	list    int // offset after the history's opening bracket; 0 outside the history
	records int // since that offset
	quoted  bool
	escaped bool // the last byte was a backslash that begins an escape
	text    int  // offset of the current string
	cut     bool // the rest of that string is dropped
}

func (s *splitter) run(r io.Reader, length, size int) (err error) {
	if s.frame.Flags&FlagZlib != 0 {
		if r, err = s.inflater(r, length); err != nil {
			return err
		}
	}
	for chunk, left := make([]byte, 32<<10), size; ; {
		n, err := r.Read(chunk)
		if left -= n; left < 0 {
			return readError("body", errLonger)
		}
		if err := s.add(chunk[:n]); err != nil {
			return err
		}
		if err == io.EOF && left == 0 {
			return s.frame.share.resize(len(s.frame.Body))
		} else if err != nil {
			return streamError(err)
		}
	}
}

// inflater reads a compressed body at once if there is room, so that a slow store does not run into the sender's timeout.
func (s *splitter) inflater(r io.Reader, length int) (io.Reader, error) {
	if length <= s.limit/2 {
		body, err := fill(r, length, &s.frame.share)
		if err != nil {
			return nil, readError("body", err)
		}
		r, s.held = bytes.NewReader(body), length
	}
	z, err := zlib.NewReader(r)
	if err != nil {
		return nil, streamError(err)
	}
	return z, nil
}

func streamError(err error) error {
	if _, ofNetwork := errors.AsType[net.Error](err); ofNetwork || err == io.EOF || err == io.ErrUnexpectedEOF {
		return readError("body", err)
	}
	return fmt.Errorf("%w: the body does not decompress: %w", ErrFrame, err)
}

func (s *splitter) add(chunk []byte) (err error) {
	body := s.frame.Body
	for _, c := range chunk {
		switch {
		case s.quoted:
			if !s.keeps(body, c) {
				continue
			}
		case c == '"':
			s.quoted, s.text = true, len(body)
		case c == '{' || c == '[':
			if s.depth++; s.depth == 2 && c == '[' && bytes.HasSuffix(bytes.TrimRight(body, ": \t\r\n"), []byte(`"history data"`)) {
				s.list, s.records = len(body)+1, 0
			}
		case closing(c):
			if s.depth--; s.depth < 2 {
				s.list = 0
			}
		case c == ',' && s.depth == 2 && s.list > 0:
			if s.records++; s.records == maxPartRecords || len(body)-s.list >= s.limit/16 {
				if body, err = s.flushRecords(body); err != nil {
					return err
				}
				continue
			}
		}
		body = append(body, c)
	}
	s.frame.Body = body
	if len(body) > s.limit {
		return fmt.Errorf("%w: over %d bytes besides a proxy's history", ErrTooLarge, s.limit)
	}
	return s.frame.share.resize(s.held + len(body))
}

// keeps takes a byte within a string, and reports whether it belongs into the body.
func (s *splitter) keeps(body []byte, c byte) bool {
	if c == '"' && !s.escaped {
		s.quoted, s.cut = false, false
		return true
	}
	if !s.cut && !s.escaped && s.list > 0 && len(body)-s.text > maxText { // a cut must not split an escape
		s.cut = c == '\\' || bytes.IndexByte(body[len(body)-longestEscape:], '\\') < 0
	}
	s.escaped = c == '\\' && !s.escaped
	return !s.cut
}

// flushRecords gives the collected records to take, and returns the body without them.
func (s *splitter) flushRecords(body []byte) ([]byte, error) {
	m, err := Parse(append(body, "]}"...))
	if err == nil {
		err = s.take(m)
	}
	s.records = 0
	return body[:s.list], err
}
