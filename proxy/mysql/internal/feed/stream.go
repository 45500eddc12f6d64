package feed

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/link"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/transport/binlogevent"
	"github.com/zerokeeper/zero/transport/gtid"
)

var errDumpEnded = errors.New("the server has ended the dump")

// stream copies events from the primary to the reader. While it waits it reads nothing, so the server keeps the backlog.
type stream struct {
	request
	server *backend.Conn
	out    *writer
	proof  proof

	// unnamed stands for the transaction in whose middle a dump may start. It is all that the primary had at the start, until
	// the first GTID event.
	unnamed gtid.Set

	at       place  // the end of what the reader has got
	sourceID uint32 // the primary's server_id
	offsets  *offsets
	span     *span // nil if the reader goes by GTID
}

func (s *stream) run(ctx context.Context) error {
	for {
		h, err := s.peek(1 + headerSize)
		switch {
		case err != nil:
			return err
		case h.Size <= headerSize || h.Data[0] != 0:
			return s.finish()
		}
		e := event(h.Data[1:])
		if e.namesGTIDs() || e.aboutFiles() {
			if h.Size > maxRead {
				return refusal("An event of type %d in %s has over %d bytes, which the proxy does not read: connect to a replica", e.kind(), s.at.file, maxRead)
			}
			if h, err = s.peek(h.Size); err != nil {
				return err
			}
			e = h.Data[1:]
		}
		if err := s.hold(ctx, e); err != nil {
			return err
		}
		if err := s.advance(e); err != nil {
			return err
		}
		switch k := e.kind(); {
		case s.plain && (k == binlogevent.MariaDBGTID || k == binlogevent.GTIDList || k == binlogevent.Checkpoint):
			err = s.translate(h, e)
		case s.heartbeat == 0 && (k == binlogevent.Heartbeat || k == binlogevent.Heartbeat2):
			_, err = s.server.SkipPacket(h)
		default:
			err = s.copy(h, e)
		}
		if err != nil {
			return err
		}
	}
}

// peek first sends what the reader is due, if the read may block.
func (s *stream) peek(want int) (link.Head, error) {
	if len(s.server.Unread()) < packet.HeaderSize+want {
		if err := errors.Join(s.out.flush(), s.server.ReadWithin(maxHold)); err != nil {
			return link.Head{}, err
		}
	}
	return s.server.Peek(want)
}

// hold returns once the reader may have an event. The server's heartbeats need no check, because they queue behind held events.
func (s *stream) hold(ctx context.Context, e event) error {
	want := s.unnamed
	switch {
	case e.aboutFiles():
		return nil
	case e.namesGTIDs():
		if want = e.gtids(); want.Err() != nil {
			return refusal("The proxy cannot read the GTIDs before offset %d of %s: %v", e.header().End, s.at.file, want.Err())
		}
		if e.begins() {
			s.unnamed = gtid.Set{}
		}
	}
	// R41: no part of a transaction, and no list that names it, passes before a semi-sync replica has it.
	if want.Empty() || s.proof.safe.Covers(want) {
		return nil
	}
	if err := s.out.flush(); err != nil {
		return err
	}
	return s.proof.await(ctx, want, &s.request, func() error {
		return errors.Join(s.compose(binlogevent.Heartbeat, 0, s.sourceID, []byte(s.at.file)), s.out.flush())
	})
}

// advance follows the file, the offset and the use of checksums.
func (s *stream) advance(e event) error {
	body := e[headerSize:]
	switch e.kind() {
	case binlogevent.Rotate:
		if s.checksum {
			body = body[:max(len(body)-checksumSize, 0)]
		}
		if len(body) < 8 {
			return fmt.Errorf("%w: rotate event", packet.ErrMalformed)
		}
		s.at, s.sourceID = place{string(body[8:]), le.Uint64(body)}, e.header().Server
	case binlogevent.FormatDescription: // ends with the algorithm, and always has room for a checksum
		s.checksum = e[len(e)-checksumSize-1] == 1
		fallthrough
	default:
		s.at.offset = max(s.at.offset, uint64(e.header().End))
	}
	if s.span != nil {
		s.offsets.extend(s.span, s.at)
	}
	return nil
}

// beginEvent starts an event's payload. A semi-sync reader is never asked for an acknowledgement.
func (s *stream) beginEvent(size int64) error {
	prefix := []byte{0, 0xef, 0}
	if !s.semiSync {
		prefix = prefix[:1]
	}
	s.out.begin(int64(len(prefix)) + size)
	return s.out.write(prefix)
}

// copy passes an event on in pieces.
func (s *stream) copy(h link.Head, e event) error {
	size := int64(h.Size - 1)
	if h.Size == packet.MaxPayload {
		size = int64(e.header().Size)
	}
	err := s.beginEvent(size)
	for skip := 1; err == nil; skip = 0 {
		err = s.server.Skip(packet.HeaderSize + skip)
		for left := h.Size - skip; left > 0 && err == nil; {
			if err = s.server.Fill(1); err == nil {
				piece := s.server.Unread()[:min(left, len(s.server.Unread()))]
				left -= len(piece)
				err = errors.Join(s.out.write(piece), s.server.Skip(len(piece)))
			}
		}
		if err != nil || h.Size < packet.MaxPayload {
			break
		}
		h, err = s.peek(0)
	}
	if err == nil && s.out.left > 0 {
		return fmt.Errorf("%w: an event is shorter than its header says", packet.ErrMalformed)
	}
	return err
}

// translate does for a reader that knows only MySQL's events what MariaDB would have done, if the proxy had not needed the
// GTIDs. A GTID event becomes BEGIN, unless its statement stands alone.
func (s *stream) translate(h link.Head, e event) error {
	const flagsAt, standsAlone, queryHeader = headerSize + 12, 1, 13
	if e.kind() == binlogevent.MariaDBGTID && e[flagsAt]&standsAlone == 0 {
		if err := s.compose(binlogevent.Query, e.header().Time, e.header().Server, append(make([]byte, queryHeader+1), "BEGIN"...)); err != nil {
			return err
		}
	}
	_, err := s.server.SkipPacket(h)
	return err
}

// compose sends an event of the proxy's own, which ends where the reader is.
func (s *stream) compose(kind byte, when, server uint32, body []byte) error {
	size := headerSize + len(body)
	if s.checksum {
		size += checksumSize
	}
	e := append(make([]byte, headerSize), body...)
	binlogevent.Header{Time: when, Type: kind, Server: server, Size: uint32(size), End: uint32(s.at.offset)}.Put(e)
	if s.checksum {
		e = le.AppendUint32(e, crc32.ChecksumIEEE(e))
	}
	return errors.Join(s.beginEvent(int64(size)), s.out.write(e))
}

// finish reads the server's last packet. A follower does not get the EOF of a KILL or a shutdown, so that it reconnects.
func (s *stream) finish() error {
	last, _, err := s.server.ReadPayload(packet.MaxLoginPacket)
	switch {
	case err != nil:
		return err
	case len(last) > 0 && last[0] == packet.HeadERR:
		return backend.ServerError(last)
	case len(last) > 0 && last[0] == packet.HeadEOF && s.finite:
		return s.out.payload(last)
	}
	return errDumpEnded
}
