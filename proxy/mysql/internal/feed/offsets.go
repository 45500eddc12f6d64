package feed

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"net"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/zerokeeper/zero/proxy/gate"
	"github.com/zerokeeper/zero/proxy/mysql/internal/link"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

const (
	maxSpans  = 1024        // of each kind that a group remembers
	listedFor = time.Minute // after SHOW BINARY LOGS, in which its user may start with any file
	maxShow   = 256         // bytes of a statement that names files
	rowStart  = 512         // bytes of a row that include the file and the offset
)

// place is a file and an offset.
type place struct {
	file   string
	offset uint64
}

func (p place) compare(o place) int {
	return cmp.Or(cmp.Compare(len(p.file), len(o.file)), cmp.Compare(p.file, o.file), cmp.Compare(p.offset, o.offset))
}

// span is a part of one primary's log that a user has learnt through this proxy.
type span struct {
	source
	user     string
	serverID uint32
	from, to place
	at       time.Time
}

// offsets tells this primary's files and offsets from another server's, which look the same.
type offsets struct {
	mu     sync.Mutex
	told   []*span // by SHOW MASTER STATUS
	listed []*span // by SHOW BINARY LOGS
	read   []*span // by dumps that began at a file
}

func (o *offsets) add(list *[]*span, s *span) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if *list = append(*list, s); len(*list) > maxSpans {
		*list = slices.Delete(*list, 0, 1)
	}
}

// extend notes how far a dump or a list of files has come.
func (o *offsets) extend(s *span, to place) {
	o.mu.Lock()
	defer o.mu.Unlock()
	s.to = to
	if s.from.file == "" {
		s.from = place{to.file, firstOffset}
	}
}

// ours reports whether the user is known to have the request's file and offset from the primary of now.
func (o *offsets) ours(now source, user string, q request) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	endsThere := func(s *span) bool { return s.source == now && s.user == user && s.to == q.from }
	if slices.ContainsFunc(o.told, endsThere) || slices.ContainsFunc(o.listed, endsThere) {
		return true
	}
	for _, s := range slices.Backward(o.read) {
		readerWasThere := s.user == user && s.serverID == q.serverID && s.from.compare(q.from) <= 0 && q.from.compare(s.to) <= 0
		if readerWasThere && (s.source == now || !q.finite) {
			return s.source == now
		}
	}
	if q.from.offset > firstOffset {
		return false
	}
	// Some followers resume at the start of their file, and skip what they have seen by its offset. So even the first file is
	// theirs only in generation 0, before any switch.
	return strings.HasSuffix(q.from.file, ".000001") && (q.finite || now.primary.Generation == 0) ||
		slices.ContainsFunc(o.listed, func(s *span) bool { return s.source == now && s.user == user && time.Since(s.at) < listedFor })
}

var (
	comment    = regexp.MustCompile(`(?s)/\*.*?\*/`)
	namesFiles = regexp.MustCompile(`(?i)^\s*SHOW\s+(?:(?:MASTER|BINLOG|BINARY\s+LOG)\s+STATUS|(?:BINARY|MASTER)\s+(LOGS))[\s;]*$`)
)

// Overhear returns nil unless a statement asks for the binary log's files or its end. The answer must then go to the returned
// link, which passes it to the client. from names the server that answers.
func (g *Group) Overhear(text []byte, user string, client *link.Link, from func() gate.Primary) *link.Link {
	if g == nil || len(text) > maxShow {
		return nil
	}
	match := namesFiles.FindSubmatch(comment.ReplaceAll(text, []byte(" ")))
	if match == nil {
		return nil
	}
	list := &g.offsets.told
	if match[1] != nil {
		list = &g.offsets.listed
	}
	var known *span
	return &link.Link{Net: &answer{Conn: client.Net, client: client, heard: func(p place) {
		switch now := g.latest().source; {
		case !now.primary.Same(from()):
		case known != nil && known.source == now:
			g.offsets.extend(known, p)
		default:
			known = &span{source: now, user: user, from: p, to: p, at: time.Now()}
			g.offsets.add(list, known)
		}
	}}}
}

// answer finds the file and the offset in each row of a result, before the client has that row.
type answer struct {
	net.Conn
	client *link.Link
	heard  func(place)
	start  []byte // of the current packet, with its header
	passed int    // bytes of that packet
}

// scan takes the next bytes of the result.
func (a *answer) scan(b []byte) {
	for len(b) > 0 {
		n := min(len(b), a.packetSize()-a.passed)
		a.start = append(a.start, b[:min(n, rowStart-len(a.start))]...)
		a.passed, b = a.passed+n, b[n:]
		if a.passed < a.packetSize() {
			continue
		}
		row := cursor{rest: a.start[packet.HeaderSize:]}
		file := row.take(row.number(1))
		if offset, err := strconv.ParseUint(string(row.take(row.number(1))), 10, 64); err == nil && bytes.ContainsRune(file, '.') {
			a.heard(place{string(file), offset})
		}
		a.start, a.passed = a.start[:0], 0
	}
}

// packetSize is that of a header until the header is complete.
func (a *answer) packetSize() int {
	if len(a.start) < packet.HeaderSize {
		return packet.HeaderSize
	}
	return packet.HeaderSize + int(binary.LittleEndian.Uint32(a.start)&packet.MaxPayload)
}

func (a *answer) Write(b []byte) (int, error) {
	a.scan(b)
	if err := a.client.Write(b); err != nil {
		return 0, err
	}
	return len(b), nil
}
