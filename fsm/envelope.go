package fsm

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"reflect"
	"time"

	"github.com/zerokeeper/zero/fsm/codec"
)

// Sizes and versions of a log entry.
const (
	entryFormat     = 1
	entryHeaderSize = 9
	// MaxEntry bounds one log entry, in bytes. The largest section fits.
	MaxEntry = 640 << 10
)

// FlagIgnorable lets a keeper skip a command of an unknown type.
const FlagIgnorable = 1

// Errors that halt a node, because its state would diverge.
var (
	ErrCorrupt        = errors.New("fsm: a log entry is damaged; re-seed this keeper from the others")
	ErrUnknownCommand = errors.New("fsm: a command or a field of a newer version; upgrade this keeper")
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Header precedes the body of every command.
type Header struct {
	Time    int64  // unix nanoseconds, stamped by the leader
	Session string // of the client, empty for the keeper's own
	Seq     uint64 // of the command within the session, from 1
	Acked   uint64 // the client has all answers up to this sequence
	Term    uint64 // of the leader that decided; 0: any term will do

	Cause Cause `level:"11"` // the request behind the command, for the event log
}

// At is the header's time.
func (h Header) At() time.Time { return time.Unix(0, h.Time).UTC() }

// Encode makes the log entry of a command. The command is one of this
// package's command structs.
func Encode(h Header, c Command) ([]byte, error) {
	room := 256
	if put, ok := c.(*PutSection); ok {
		room = 64 + len(h.Session) + len(put.ID) + len(put.Section) + len(put.Data)
	}
	dst := make([]byte, entryHeaderSize, entryHeaderSize+room)
	dst[0] = entryFormat
	binary.LittleEndian.PutUint16(dst[1:], uint16(c.commandType()))
	dst[3] = 1
	dst = h.append(dst)
	dst = appendValue(dst, c)
	if len(dst) > MaxEntry {
		return nil, fmt.Errorf("encode command: %d bytes, at most %d", len(dst), MaxEntry)
	}
	binary.LittleEndian.PutUint32(dst[5:], entrySum(dst))
	return dst, nil
}

// entrySum returns the checksum of an entry, without the checksum field.
func entrySum(entry []byte) uint32 {
	sum := crc32.Update(0, castagnoli, entry[:5])
	return crc32.Update(sum, castagnoli, entry[entryHeaderSize:])
}

// Decode reads a log entry. The command is a pointer to a command struct, or nil for an ignorable
// unknown type.
func Decode(entry []byte) (Header, Command, error) { return decode(entry, nil) }

// decode is Decode. It reuses put, if not nil, for a PutSection.
func decode(entry []byte, put *PutSection) (Header, Command, error) {
	if len(entry) < entryHeaderSize {
		return Header{}, nil, fmt.Errorf("%w: %d bytes", ErrCorrupt, len(entry))
	}
	if !ignoreSums && binary.LittleEndian.Uint32(entry[5:]) != entrySum(entry) {
		return Header{}, nil, fmt.Errorf("%w: checksum", ErrCorrupt)
	}
	kind, version, flags := Type(binary.LittleEndian.Uint16(entry[1:])), entry[3], entry[4]
	row, known := commands[kind]
	if entry[0] != entryFormat || version != 1 || flags&^FlagIgnorable != 0 || !known {
		if entry[0] == entryFormat && flags == FlagIgnorable && !known {
			return Header{}, nil, nil
		}
		return Header{}, nil, fmt.Errorf("%w: format %d, type %d, version %d, flags %#x", ErrUnknownCommand, entry[0], kind, version, flags)
	}
	h, rest, err := decodeHeader(entry[entryHeaderSize:])
	if err != nil {
		return Header{}, nil, decodeError("header", err)
	}
	var c Command = put
	if kind != typePutSection || put == nil {
		c = reflect.New(reflect.TypeOf(row.prototype).Elem()).Interface().(Command)
	}
	if err := decodeValue(rest, c); err != nil {
		return Header{}, nil, decodeError(fmt.Sprintf("type %d", kind), err)
	}
	return h, c, nil
}

func decodeError(what string, err error) error {
	if errors.Is(err, codec.ErrUnknownField) {
		return fmt.Errorf("%w: %s: %w", ErrUnknownCommand, what, err)
	}
	return fmt.Errorf("%w: %s: %w", ErrCorrupt, what, err)
}
